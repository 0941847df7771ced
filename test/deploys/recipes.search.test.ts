/**
 * Rehearses each deploy of the guide's recipes, and rolls it out on three members under load. The services are those
 * on the page of edits, and in the examples that the recipes link to.
 */
import * as ReleaseTest from "@effect-raft/testing/ReleaseTest"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Random } from "effect"
import { Replicated, Transport } from "effect-raft"
import { mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import * as Seeds from "../fixtures/Seeds.ts"
import * as Members from "./Members.ts"

type Client = Readonly<Record<string, (payload?: object) => Effect.Effect<unknown, Replicated.RequestError>>>
type Version = Context.Key<never, Client> & { readonly layer: Members.Release }
type Versions = Readonly<Record<string, Version>>

/** A request, and the replies that are correct. Without a list, each reply is. */
type Request = readonly [name: string, payload?: object | undefined, replies?: ReadonlyArray<unknown>]

interface Recipe {
  /** The requests of each version's callers, by the name of its class. `n` is unique. */
  readonly callers: Readonly<Record<string, (n: number) => ReadonlyArray<Request>>>
  /** The version of the nodes in each deploy, and the versions of the remote clients meanwhile. */
  readonly deploys: ReadonlyArray<readonly [nodes: string, clients: ReadonlyArray<string>]>
  /** Whether callers inside the nodes keep their old requests as long as the remote clients do. */
  readonly delaysCallers?: boolean
  /** The text that a further deploy deletes from `Shop`. The result is the version `Cleaned`. */
  readonly deletes?: ReadonlyArray<RegExp>
  /** What a client of the last version gets after the last deploy. */
  readonly finally?: ReadonlyArray<Request>
}

/** One deploy from `Before`, during which both versions have clients. */
const single = (name: string, before: Recipe["callers"][string], after = before): Recipe => ({
  callers: { Before: before, [name]: after },
  deploys: [[name, ["Before", name]]]
})

/** The second deploy changes only the callers. */
const inStages = (last: string): Recipe["deploys"] => [
  ["Both", ["Before"]],
  ["Both", ["Before", "Both", last]],
  [last, ["Both", last]]
]

const cleanup = ["Cleaned", ["Both", "Shop", "Cleaned"]] as const

const sale = (...replies: Array<string>) => (): Array<Request> => [
  ["Mark", { isSold: true }, replies],
  ["Get", {}, replies]
]
const edit = (...replies: Array<object>) => (): Array<Request> => [
  ["Edit", { text: "Lamp" }, replies],
  ["Get", {}, replies]
]
const withBothNames = edit({ title: "Lamp", name: "Lamp" }, { title: "Lamp" })

const recipes: Readonly<Record<string, Recipe>> = {
  "Command versions": single("Shop", (euros) => [["Order", { euros }]]),
  "Edit a shared helper": single("Fees", (cents) => [["Sell", { cents }], ["Rent", { cents }]]),
  "Rename a field in code only": single(
    "Shop",
    () => [["Add", { listing: { name: "Lamp" } }], ["All"]],
    () => [["Add", { listing: { title: "Desk" } }], ["All"]]
  ),
  "Backfill a field with a command": single("Shop", (id) => [["Add", { id, title: "Lamp" }]]),
  "Make a field unique": {
    ...single(
      "Shop",
      (n) => [["Register", { email: `u${n}@x.org` }, ["registered"]], ["Register", { email: "a@x.org" }]]
    ),
    // The first request has stored u1@x.org, before the deploy.
    finally: [["Register", { email: "U1@x.org" }, ["taken"]], ["Register", { email: "new@x.org" }, ["registered"]]]
  },
  "Rename a command": {
    callers: {
      Before: (cents) => [["Add", { cents }]],
      Both: (cents) => [["Deposit", { cents }]],
      Wallet: (cents) => [["Deposit", { cents }]]
    },
    deploys: inStages("Wallet"),
    delaysCallers: true
  },
  "Rename a field in replies": {
    callers: {
      Before: edit({ name: "Lamp" }),
      Both: withBothNames,
      Shop: withBothNames,
      Cleaned: edit({ title: "Lamp" })
    },
    deploys: [...inStages("Shop"), cleanup],
    deletes: [/, previous: .*\] \}(?= \}$)/m, /, name: Schema.optionalKey\(Schema.String\)/]
  },
  "Rename an enum value in replies": {
    callers: { Before: sale("done"), Both: sale("done", "sold"), Shop: sale("done", "sold"), Cleaned: sale("sold") },
    deploys: [...inStages("Shop"), cleanup],
    deletes: [/previous: .*/, /(?<=Reply = .*)"done", /]
  }
}

const root = join(import.meta.dirname, "../..")

/** A section's text, or that of the example which it links to. */
const sourceOf = (section: string): string => {
  const [example] = /examples\/upgrades\/test\/[\w.]+/.exec(section) ?? []
  return example === undefined ? section : readFileSync(join(root, example), "utf8")
}

/** The programs of the upgrade pages by their headings, each without its tests. */
const programs = new Map(
  ["edits.md", "upgrade-recipes.md"]
    .flatMap((page) => readFileSync(join(root, "docs/guide", page), "utf8").split(/^#+ /m))
    .flatMap((section) => {
      const [program] = /^import .*?(?=^ReleaseTest\.suite)/ms.exec(sourceOf(section)) ?? []
      return program === undefined ? [] : [[section.slice(0, section.indexOf("\n")), program] as const]
    })
)

/** Imports a program's classes. The file is as deep inside the project as the examples, so its imports resolve. */
const load = async (program: string): Promise<Versions> => {
  mkdirSync(join(root, "results/recipes"), { recursive: true })
  using folder = mkdtempDisposableSync(join(root, "results/recipes/program-"))
  const file = join(folder.path, "recipe.ts")
  writeFileSync(file, program.replaceAll(/^class /gm, "export class "))
  return await import(file)
}

const versionsOf = Effect.fnUntraced(function*(program: string, { deletes }: Recipe) {
  const versions = yield* Effect.promise(() => load(program))
  if (deletes === undefined) return versions
  for (const text of deletes) assert.match(program, text)
  const { Shop: Cleaned } = yield* Effect.promise(() =>
    load(deletes.reduce((rest, text) => rest.replace(text, ""), program))
  )
  const { Shop } = versions
  if (Shop === undefined || Cleaned === undefined) return assert.fail("the recipe has no class Shop")
  yield* ReleaseTest.check(Shop.layer, Cleaned.layer)
  return { ...versions, Cleaned }
})

const send = Effect.fnUntraced(function*(client: Client, requests: ReadonlyArray<Request>) {
  for (const [name, payload, replies] of requests) {
    const reply = yield* (client[name] ?? assert.fail(`${name} is missing`))(payload)
    if (replies !== undefined) assert.deepInclude(replies, reply)
  }
})

const follow = Effect.fnUntraced(
  function*(members: Members.Members, recipe: Recipe, versions: Versions) {
    const versionOf = (name: string) => versions[name] ?? assert.fail(`the recipe has no class ${name}`)
    let count = 0
    const call = (name: string, client: Client) => send(client, recipe.callers[name]?.(++count) ?? assert.fail(name))
    const connect = (name: string) =>
      Replicated.client([versionOf(name)], { members: Members.ids.map((id) => ({ id, address: id })) }).pipe(
        Layer.provide(Layer.succeed(Transport.Transport, { join: members.cluster.network.join })),
        Layer.build,
        Effect.map(Context.get(versionOf(name)))
      )
    const repeat = <E>(request: Effect.Effect<void, E>) =>
      Effect.forever(Effect.andThen(request, Effect.flatMap(Random.nextIntBetween(50, 900), Effect.sleep)))
    /** A caller inside a node has that node's version. */
    const inNode = (clients: ReadonlyArray<string>) =>
      Effect.gen(function*() {
        const [id = ""] = yield* Random.shuffle(members.serving)
        const name = Object.keys(versions).find((each) => versionOf(each).layer === members.releaseOf(id)) ?? ""
        const caller = recipe.delaysCallers && !clients.includes(name) ? "Before" : name
        yield* members.cluster.node(id).run(Effect.flatMap(versionOf(name), (client) => call(caller, client)))
      })

    for (const [name, clients] of recipe.deploys) {
      const { layer } = versionOf(name)
      const remote = yield* Effect.forEach(clients, (each) => Effect.map(connect(each), (client) => ({ each, client })))
      const requests = remote.map(({ client, each }) => Effect.suspend(() => call(each, client)))
      const load = yield* Effect.forkChild(Effect.forEach([...requests, inNode(clients)], repeat, { concurrency: 4 }))
      const deploy = Effect.gen(function*() {
        if (yield* Effect.delay(Random.nextBoolean, "1 second")) yield* members.snapshot
        yield* Effect.sleep("2 seconds")
        assert.deepStrictEqual(yield* members.rehearse(members.releaseOf("n1")), [])
        assert.deepStrictEqual(yield* members.rehearse(layer), [])
        const before = count
        for (const id of yield* Random.shuffle(Members.ids)) assert.isUndefined(yield* members.restart(id, layer))
        assert.deepStrictEqual(yield* members.faults, [])
        assert.isAbove(count - before, 8)
      })
      // The load ends only if a request fails.
      yield* Effect.raceFirst(deploy, Fiber.join(load))
      yield* Fiber.interrupt(load)
    }
    const [last = ""] = recipe.deploys.at(-1) ?? []
    assert.deepStrictEqual(yield* members.rehearse(versionOf(last).layer), [])
    yield* send(yield* connect(last), recipe.finally ?? [])
  }
)

it("each program of the upgrade pages has a rollout", () => {
  assert.deepStrictEqual([...programs.keys()], Object.keys(recipes))
})

for (const [heading, recipe] of Object.entries(recipes)) {
  it.effect.each(Seeds.several(6, 60))(`fails no request: ${heading}, seed %i`, (seed) =>
    Effect.gen(function*() {
      const versions: Versions = yield* versionsOf(programs.get(heading) ?? "", recipe)
      const first = versions["Before"] ?? assert.fail("the recipe has no class Before")
      yield* Members.run(first.layer, seed, (members) => follow(members, recipe, versions))
    }))
}
