/** Runs typed services on a node: the node itself, its state machine, and a client for each service. */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Raft from "../../Raft.ts"
import { RaftConfig } from "../../RaftConfig.ts"
import { Busy } from "../../RaftError.ts"
import * as Text from "../../shared/Text.ts"
import { StateMachine } from "../../StateMachine.ts"
import * as ChangeNotifier from "../commands/changes/changeNotifier.ts"
import * as CallSpans from "../observability/tracing/callSpans.ts"
import * as Attachment from "../primitives/attachment.ts"
import * as Deadlines from "../primitives/deadlines.ts"
import { withGuardedLoggers } from "../primitives/safeLoggers.ts"
import * as RequestFraming from "../remote/protocol/requestFraming.ts"
import { RequestServer } from "../remote/server/clientServer.ts"
import { noState } from "../service/determinism/stateCheck.ts"
import * as TypedClient from "../service/localClient.ts"
import { besideAbility, optionsOf, type Part, type Parts, prefixOf } from "../service/multiService.ts"
import type { Described } from "../service/registry.ts"
import type { Description, NodeLayer } from "../service/serviceDefinition.ts"
import * as Machine from "../service/stateMachine.ts"
import * as CommandCompatibility from "../service/upgrade/commandCompatibility.ts"
import * as ChangeStream from "../service/watch/changeStream.ts"
import * as ClientStreams from "../service/watch/clientStreams.ts"
import * as WatchScheduler from "../service/watch/watchScheduler.ts"
import * as WatchStream from "../service/watch/watchStream.ts"
import * as NodeAccess from "./nodeAccess.ts"

// Lets a node answer clients outside of the cluster.

/** Runs until the scope closes. */
const serve = Effect.fnUntraced(function*(raft: object, services: ReadonlyArray<Described>) {
  const served = NodeAccess.access.find(raft)
  const feed = yield* ChangeNotifier.Current
  // A stand-in for a node, as tests have them, has no clients.
  if (served === undefined || feed === undefined) return
  const clock = yield* Clock.Clock
  const host = {
    ...served,
    clock,
    feed,
    watches: WatchScheduler.of({ feed, read: served.read }),
    deadlines: yield* Deadlines.make
  }
  const server = new RequestServer(host, services)
  NodeAccess.server.attach(raft, server)
  const line = { maxBytes: served.maxNoteBytes, isClosing: () => false }
  yield* RequestFraming.serve(served.notes, (text) => server.answer(text, line))
})

/** The service of each layer, for `together`. For a retired service it is the name alone. */
const described = Attachment.make<Part | string>("Part")

/** How long a caller is asked to wait for members that do not run a service yet, in milliseconds. */
const retryAfter = 1000

/** The commands of all services, by their names in the log. */
const commandsOf = (parts: Parts) =>
  [parts.first, ...parts.others].flatMap((part) =>
    Object.entries(part.described.commands).map(([tag, command]) => [prefixOf(part, parts) + tag, command] as const)
  )

const commandsIn = (parts: Parts) => CommandCompatibility.commandsOf(Object.fromEntries(commandsOf(parts)))

/** Where a service finds its own changes among those of the node. */
const sourceOf = (
  feed: ChangeNotifier.ChangeNotifier,
  parts: Parts,
  part: Part,
  codecs: Machine.Options["codecs"]
): ChangeStream.Source => {
  const prefix = prefixOf(part, parts)
  const foreign = prefix === "" ? parts.others.map((other) => prefixOf(other, parts)) : []
  const isOwn = (name: string) => name.startsWith(prefix) && !foreign.some((each) => name.startsWith(each))
  const tagOf = (name: string) => isOwn(name) ? name.slice(prefix.length) : undefined
  return { feed, read: TypedClient.changeOf(part.described.id, codecs, tagOf) }
}

/** Makes the client of each service. */
const clientsOf = Effect.fnUntraced(function*(
  parts: Parts,
  { codecs }: Machine.Options,
  node: Raft.Options
) {
  const raft = yield* Raft.Raft
  const feed = yield* ChangeNotifier.Current
  const watchable = feed && { feed, read: raft.read, watches: WatchScheduler.of({ feed, read: raft.read }) }
  const { requestTimeout } = yield* RaftConfig
  // A mock of a node, as tests have it, does not tell the place of a command.
  const { propose }: Pick<NodeAccess.NodeAccess, "propose"> = NodeAccess.access.find(raft) ?? raft

  const clientOf = (part: Part): object => {
    const { id } = part.described
    const prefix = prefixOf(part, parts)
    const isAgreed = feed === undefined || prefix === ""
      ? Effect.void
      : Effect.timeoutOrElse(feed.untilAgreed(besideAbility(id, parts)), {
        duration: requestTimeout,
        orElse: () => Effect.fail(new Busy({ retryAfter, reason: `${id} waits until all members run it` }))
      })
    const callOf = CallSpans.ofService(id, "internal", CallSpans.attributesOf(node))
    const proposeLater = (command: string, applied?: CallSpans.Applied) =>
      Effect.andThen(isAgreed, propose(command, applied))
    const access = { propose: prefix === "" ? propose : proposeLater, read: raft.read }
    const client = TypedClient.make(part.described, codecs, access, prefix, callOf)
    if (watchable === undefined) return client
    const source = sourceOf(watchable.feed, parts, part, codecs)
    return ClientStreams.attach(client, {
      watch: (watched) => WatchStream.answers(watchable, { ...watched, tag: prefix + watched.tag }),
      changes: (after) => ChangeStream.stream(after, (from) => ChangeStream.next(source, from))
    })
  }
  return new Map([parts.first, ...parts.others].map((part) => [part.described.id, clientOf(part)]))
})

/** What the clients outside of the cluster need to know of the services. */
const servicesOf = Effect.fnUntraced(function*(parts: Parts, { codecs }: Machine.Options) {
  const feed = yield* ChangeNotifier.Current
  return [parts.first, ...parts.others].map((part) => ({
    ...part.described,
    codecs,
    prefix: prefixOf(part, parts),
    ...(feed !== undefined && { changes: sourceOf(feed, parts, part, codecs) }),
    isReady: () => part === parts.first || feed?.agreed.includes(besideAbility(part.described.id, parts)) === true
  }))
})

/** Makes the state machine of one node. Warns of initial states that no snapshot can hold. */
const machineOf = Effect.fnUntraced(function*(parts: Parts) {
  for (const { described: { codecs, id }, initial } of [parts.first, ...parts.others]) {
    const fault = codecs.checkState(noState, initial, () => {})
    if (fault === undefined) continue
    yield* Effect.logWarning(`the initial state of ${id} would not come back from a snapshot: ${fault}`)
  }
  const options = optionsOf(parts, Effect.runSyncWith(yield* Effect.context<never>()))
  const { codecs, id, nameOf = (tag: string) => `${id}.${tag}` } = options
  const checked = { first: id, commands: commandsIn(parts), codecs, nameOf }
  return StateMachine.of({ ...Machine.make(options), checkFor: (others) => CommandCompatibility.make(checked, others) })
}, withGuardedLoggers)

const run = <Self>(parts: Parts, options: Raft.Options): ReturnType<NodeLayer<Self>> => {
  const machine = optionsOf(parts)
  // Each client has the functions of its service, and the compiler checked their types.
  const clients = Layer.effectContext(
    Effect.map(clientsOf(parts, machine, options), (made) => Context.makeUnsafe<Self>(made))
  )
  const exposed = Layer.effect(
    Raft.Raft,
    Effect.gen(function*() {
      const raft = yield* Raft.Raft
      yield* serve(raft, yield* servicesOf(parts, machine))
      return raft
    })
  )
  // Effects and not values: each node needs its own state machine, also when several are built together.
  const own = Layer.merge(
    Layer.effect(StateMachine, machineOf(parts)),
    Layer.effect(ChangeNotifier.Current, Effect.sync(() => new ChangeNotifier.ChangeNotifier()))
  )
  const attributes = CommandCompatibility.withCommands(commandsIn(parts), options.attributes)
  return Layer.merge(clients, exposed).pipe(
    Layer.provide(Raft.layer({ forwards: true, ...options, attributes })),
    Layer.provide(own)
  )
}

/** Makes nodes that run one service. */
export const alone = <Self>(part: Part): NodeLayer<Self> => {
  const parts = { first: part, others: [], retired: [] }
  const node = Object.assign((options: Raft.Options) => run<Self>(parts, options), {
    machine: machineOf(parts)
  })
  described.attach(node, part)
  return node
}

/** Stands for a service that the nodes no longer run. */
export const retired = (id: string): NodeLayer<never> => {
  const refuse = (): never => {
    throw new TypeError(`${id} is retired. Name it behind a service that still runs`)
  }
  const node = Object.assign(refuse, { machine: Effect.sync(refuse) })
  described.attach(node, id)
  return node
}

/** Checks that these services can run on one node. */
const partsOf = (layers: ReadonlyArray<NodeLayer<never>>): Parts => {
  const [first, ...others] = layers.map((layer) => described.find(layer))
  if (first === undefined || typeof first === "string" || others.includes(undefined)) {
    throw new TypeError("a node needs the layers of its services, and the first one must not be retired")
  }
  const parts: Parts = {
    first,
    others: others.filter((part) => typeof part === "object"),
    retired: others.filter((part) => typeof part === "string")
  }
  const ids = [first, ...parts.others].map((part) => part.described.id).concat(parts.retired)
  const taken = Object.keys({ ...first.described.commands, ...first.described.queries })
    .find((tag) => ids.some((id) => tag.startsWith(`${id}/`)))
  if (new Set(ids).size < ids.length) throw new TypeError(`a service is named twice: ${ids.join(", ")}`)
  if (taken !== undefined) {
    throw new TypeError(`${taken} has the name of another service, and the log could not tell them apart`)
  }
  return parts
}

/** Makes a node that runs several services. */
export const together = <Self>(
  layers: ReadonlyArray<NodeLayer<never>>,
  options: Raft.Options
): ReturnType<NodeLayer<Self>> => run(partsOf(layers), options)

/** What a node with these services applies. */
export const describe = (layers: ReadonlyArray<NodeLayer<never>>): Description => {
  const parts = partsOf(layers)
  const { codecs } = optionsOf(parts)
  return {
    machine: machineOf(parts),
    payloads: Object.fromEntries(commandsOf(parts).map(([tag, { payload }]) => [tag, payload])),
    encodeCommand: (tag, payload) => Text.encode(codecs.encodeCommand(tag, payload))
  }
}
