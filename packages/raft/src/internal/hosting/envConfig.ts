/** The options of nodes and clients in the program's configuration. */
import * as Config from "effect/Config"
import * as ConfigProvider from "effect/ConfigProvider"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Environment from "../../Environment.ts"
import * as MemberList from "../../MemberList.ts"
import * as RaftConfig from "../../RaftConfig.ts"

const members: Environment.Kind<ReadonlyArray<MemberList.Named>> = {
  expected: "a list of members with different names and addresses, id=host:port,id=host:port,…",
  parse: (text) => Result.getOrUndefined(MemberList.parse(text)),
  why: (text) => Result.getOrUndefined(Result.flip(MemberList.parse(text)))
}

const attributes: Environment.Kind<Readonly<Record<string, string>>> = {
  expected: "name=value,name=value,…",
  parse: (text) => {
    const parts = text.split(",").map((part) => part.trim())
    while (parts.length > 1 && parts.at(-1) === "") parts.pop()
    const pairs = parts.map((part) => {
      const end = part.indexOf("=")
      return [part.slice(0, Math.max(0, end)).trim(), part.slice(end + 1).trim()] as const
    })
    return pairs.some(([name]) => name === "") ? undefined : Object.fromEntries(pairs)
  }
}

const given = <A>(name: string, kind: Environment.Kind<A>) =>
  Config.withDefault(Environment.setting(`RAFT_${name}`, kind), undefined)

const settings = {
  id: given("id", Environment.text),
  cluster: given("cluster", Environment.text),
  members: given("members", members),
  attributes: given("attributes", attributes),
  endsProcess: given("endsProcess", Environment.boolean),
  allowsRemoteChanges: given("allowsRemoteChanges", Environment.boolean)
}

const names = [...Object.keys(settings), ...Object.keys(RaftConfig.defaults)]

const missing = (message: string) => Effect.fail(new Config.ConfigError(new ConfigProvider.SourceError({ message })))

/** Reads the options of a client by their names under `RAFT`. They stand beside those of nodes. */
export const readClient = Effect.gen(function*() {
  yield* Environment.check(["RAFT"], names, true)
  const { cluster, members } = settings
  const requestTimeout = given("requestTimeout", Environment.time(RaftConfig.defaults.requestTimeout))
  const options = yield* Config.all({ cluster, members, requestTimeout })
  if (options.members !== undefined) return { ...options, members: options.members }
  return yield* missing("RAFT_members is missing: it names some members of the cluster")
})

/** Reads the options of a node by their names under `RAFT`. */
export const read = Effect.gen(function*() {
  yield* Environment.check(["RAFT"], names, true)
  const { id, members, ...others } = yield* Config.all(settings)
  if (id !== undefined) return { ...others, id, bootstrap: members && { members } }
  return yield* missing("RAFT_id is missing: it is the name of the node")
})
