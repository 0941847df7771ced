/** What the compiler infers from a node's list of services, and what it prints for mistakes of composition. */
import { assert, beforeAll, it } from "@effect/vitest"
import { spawnSync } from "node:child_process"
import * as fs from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

const header = `
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as Stores from "@effect-raft/stores"
import { it } from "@effect/vitest"
import { Effect, Layer, Schema, type Scope } from "effect"
import { MemoryNetwork, MemoryStorage, Part, Raft, Replicated, ReplicatedRef } from "effect-raft"
import type { ReplicatedCron } from "effect-raft/ReplicatedCron"
import type { SqlClient } from "effect/sql"
class Users extends ReplicatedRef.Service<Users>()("app/Users", { schema: Schema.Int, initial: 0 }) {}
class Orders extends ReplicatedRef.Service<Orders>()("app/Orders", { schema: Schema.Int, initial: 0 }) {}
declare const isOn: boolean
declare const part: Part.PartLayer<"Words">
const both = [Users.layer, Orders.layer]
const sql = [Sql.service(), part]
const withRetired = [Replicated.retired("app/Old"), Users.layer]
const withStores = [...Stores.services, Users.layer]
const none: Array<never> = []
const widened: ReadonlyArray<Replicated.NodeLayer<never>> = both
type Store = typeof Stores.services[number] extends infer L ? L extends Replicated.NodeLayer<infer S> ? S : never : never
type Node<Self> = RaftNode.Provided<Self | ReplicatedCron>
type Same<A, B> = [A, B] extends [B, A] ? true : false
declare const provides: <Self>() => <A, E, R>(layer: Layer.Layer<A, E, R>) => Same<A, Self>
const node = RaftNode.serve(both)
const network = Layer.provide(MemoryNetwork.layerTransport, MemoryNetwork.layer())
const settings = RaftNode.layerSettings({ directory: "data" })
`

const lists = [
  ["both", "Users | Orders"],
  ["[...both, ...sql]", `Users | Orders | SqlClient.SqlClient | "Words"`],
  ["[...both, Sql.service()]", "Users | Orders | SqlClient.SqlClient"],
  ["withStores", "Store | Users"],
  ["[...Stores.services, ...both]", "Store | Users | Orders"],
  ["withRetired", "Users"],
  [`[Users.layer, Replicated.retired("app/Old")]`, "Users"],
  ["[]", "never"],
  ["none", "never"],
  ["widened", "never"],
  ["[isOn ? Users.layer : Orders.layer]", "never"],
  [`[isOn ? Users.layer : Replicated.retired("app/Users")]`, "never"]
] as const

const wrapper = "<const S extends ReadonlyArray<unknown>, R>(services: RaftNode.Services<S>, " +
  "migrate?: Effect.Effect<void, never, R>)"

const valid = [
  ...lists.flatMap(([list, self]) => [
    `provides<Node<${self}>>()(RaftNode.serve(${list})) satisfies true`,
    `provides<Node<${self}>>()(RaftNode.layer(${list}, { directory: "data" })) satisfies true`,
    `provides<Node<${self}>>()(RaftNode.layerMemory(${list})) satisfies true`,
    `provides<Node<${self}>>()(RaftNode.layerSimulated(${list})({ id: "n1" })) satisfies true`,
    `provides<${self} | Raft.Raft>()(Replicated.node(${list}, { id: "n1" })) satisfies true`
  ]),
  "Effect.runPromise(Effect.provide(Users, RaftNode.layerMemory(both, { migrate: Orders })))",
  "Effect.runPromise(Effect.provide(Users, Layer.provide(node, [MemoryStorage.layer, network, settings])))",
  // The forms that released programs use.
  "provides<Node<Users>>()(RaftNode.layerMemory<[Users], never, never>([Users.layer])) satisfies true",
  `provides<Users | Raft.Raft>()(Replicated.node<[Users]>([Users.layer], { id: "n1" })) satisfies true`,
  `void (${wrapper}: Layer.Layer<Node<S[number]>, RaftNode.StartError, ` +
  "Exclude<Exclude<R, Scope.Scope>, Node<S[number]>>> => RaftNode.layerMemory(services, { migrate }))",
  `void (${wrapper} => <A, E, N>(body: Effect.Effect<A, E, N>): Effect.Effect<A, unknown, Exclude<N, Node<S[number]>>> ` +
  "=> Effect.provide(body, RaftNode.layerMemory(services)))",
  `provides<Node<Users>>()((${wrapper} => RaftNode.layerMemory(services))([Users.layer])) satisfies true`,
  `void (${wrapper} => RaftNode.layerMemory<S>(services))(withRetired)`,
  "void (<L extends Replicated.NodeLayer<Users>>(one: L): Layer.Layer<Users, unknown> => RaftNode.layerMemory([one]))",
  `void [Replicated.retired("app/Old")].push(Users.layer)`
]

const listIt = `"list each service's layer, as in RaftNode.serve([Counter.layer])"`
const serveIt = `"not a Layer: pass it to RaftNode.serve([...])"`
const run = (layers: string) => `Effect.runPromise(Effect.provide(Users, Layer.provide(node, [${layers}])))`

const mistakes = [
  ["RaftNode.serve([Users, Orders.layer])", listIt],
  [`RaftNode.layer([Users], { directory: "data" })`, listIt],
  ["RaftNode.layerMemory([Sql.service])", listIt],
  ["RaftNode.layerSimulated([Layer.empty])", listIt],
  [`Replicated.node([Users], { id: "n1" })`, listIt],
  ["{ const list = [...Stores.services, ...sql, Users]; RaftNode.serve(list) }", listIt],
  [`RaftNode.serve(both, { directory: "data" })`, "pass directory to RaftNode.layerSettings"],
  [`RaftNode.layerSettings({ directory: "data", migrate: Effect.void })`, "pass migrate to RaftNode.serve"],
  ["RaftNode.serve(Users.layer)", serveIt],
  ["RaftNode.layerMemory<[Users]>([Orders.layer])", "NodeLayer<Orders"],
  ["it.layer(Users.layer)", serveIt],
  ["it.layer(Sql.service())", serveIt],
  ["it.layer(part)", serveIt]
] as const

const missing = [
  [run("network, settings"), "Storage"],
  [run("MemoryStorage.layer, settings"), "Transport"],
  [run("MemoryStorage.layer, network"), "NodeSettings"]
] as const

/** Effect overloads these functions, so the compiler starts with two lines of its own. */
const overloaded = ["Users.layer", "Sql.service()", "part"].flatMap((service) => [
  `Effect.void.pipe(Effect.provide(${service}))`,
  `Effect.provide(Effect.void, [${service}])`,
  `Layer.provide(Layer.empty, ${service})`
])

const invalid = [...[...mistakes, ...missing].map(([code]) => code), ...overloaded]
const lines = [...header.split("\n"), ...valid, ...invalid]
const flags = "--noEmit --strict --skipLibCheck --module nodenext --allowImportingTsExtensions --pretty false"

/** The lines of the first error in each line of code. */
const errors = new Map<string | undefined, ReadonlyArray<string>>()

beforeAll(() => {
  const cwd = fs.mkdtempSync(join(tmpdir(), "type-errors-"))
  fs.symlinkSync(join(import.meta.dirname, "../../../node_modules"), join(cwd, "node_modules"))
  fs.writeFileSync(join(cwd, "app.mts"), lines.join("\n"))
  const { stdout } = spawnSync("tsc", [...flags.split(" "), "--types", "node", "app.mts"], { cwd, encoding: "utf8" })
  for (const error of stdout.split(/^app\.mts\(/m).slice(1).toReversed()) {
    errors.set(lines[Number.parseInt(error) - 1], error.split("\n"))
  }
  return () => fs.rmSync(cwd, { recursive: true })
}, 120_000)

it("a list provides exactly its services, and the forms of released programs compile", () => {
  const expected = new Set<string | undefined>(invalid)
  assert.deepStrictEqual([...errors].filter(([code]) => !expected.has(code)), [])
})

it.each(mistakes)("the first line of the error in %s has %s", (code, text) => {
  assert.include(errors.get(code)?.[0], text)
})

it.each(overloaded)("the first line that shows a type in the error in %s has the remedy", (code) => {
  assert.include(errors.get(code)?.find((line) => line.includes("'")), serveIt)
})

it.each(missing)("%s lacks %s", (code, service) => {
  assert.include(errors.get(code)?.join("\n"), `Type '${service}' is not assignable to type 'never'`)
})
