/** Tests the compatibility check for services that are too large, or too finely tagged, for the list of field names. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import * as Raft from "effect-raft/Raft"
import * as Replicated from "effect-raft/Replicated"
import * as CommandCompatibility from "../../../../src/internal/service/upgrade/commandCompatibility.ts"

type Codec = Schema.Codec<unknown, unknown>
const { Int, Struct, TaggedStruct, Union, optional, optionalKey } = Schema

const fillerOf = (count: number, prefix = "UpdateOrder") =>
  Object.fromEntries(
    Array.from({ length: count }, (_, n) => [prefix + n, { payload: { orderId: Int, customerId: Int, total: Int } }])
  )

const commandsOf = (at: Codec | undefined, filler = fillerOf(0)) =>
  CommandCompatibility.commandsOf({
    ...Object.fromEntries(Object.entries(filler).map(([tag, { payload }]) => [tag, { payload: Struct(payload) }])),
    ...(at && { Put: { payload: Struct({ at }) } })
  })

const checkOf = (own: CommandCompatibility.Commands, other: CommandCompatibility.Commands) => {
  const { isUniform, obstacle } = CommandCompatibility.make(
    { first: "app/A", commands: own, codecs: { acceptPayload: (_, json) => json }, nameOf: (tag) => tag },
    [{ id: "n2", attributes: CommandCompatibility.withCommands(other) }]
  )
  return { isUniform, reason: (at: unknown) => obstacle(JSON.stringify(["Put", { at }]))?.reason ?? "" }
}

describe.each([
  ["field names", fillerOf(50)],
  ["command names", fillerOf(130)],
  ["field names, beside the library's own commands", fillerOf(45, "effect-raft/stores/Store/Command")],
  ["digests of all fields", fillerOf(300, "effect-raft/stores/Store/Command")]
])("a member without space for its %s", (_, filler) => {
  const check = (own: Codec | undefined, other: Codec | undefined) =>
    checkOf(commandsOf(own, filler), commandsOf(other, filler))
  const older = Struct({ id: Int })
  const newer = Struct({ id: optional(Int), note: optionalKey(Int) })

  it("is not sent a new command, a new field, or a payload without a required field", () => {
    assert.match(check(older, undefined).reason({ id: 1 }), /^Put is rejected while n2/)
    const { reason } = check(newer, older)
    assert.match(reason({ id: 1, note: 2 }), /^the field at\.note of Put is rejected while n2/)
    for (const at of [{}, { id: null }]) assert.match(reason(at), /^Put without the field at\.id is rejected while n2/)
    assert.strictEqual(reason({ id: 1 }), "")
  })

  it("makes this node inspect commands only while their versions differ", () => {
    assert.isTrue(check(newer, newer).isUniform)
    assert.isFalse(check(older, newer).isUniform)
    assert.isFalse(check(undefined, older).isUniform)
    assert.strictEqual(check(older, newer).reason({ id: 1 }), "")
  })
})

describe("a field of a tagged union's member", () => {
  const cancelled = TaggedStruct("Cancelled", { note: Int })
  const paid = TaggedStruct("Paid", { id: Int })
  const eventsOf = (...members: ReadonlyArray<Codec>) => commandsOf(Schema.Array(Union(members)))

  it("is rejected although another member of the union has a field with its name", () => {
    const noted = TaggedStruct("Paid", { id: Int, note: optionalKey(Int) })
    const { reason } = checkOf(eventsOf(noted, cancelled), eventsOf(paid, cancelled))
    assert.match(reason([{ _tag: "Paid", id: 1, note: 2 }]), /^the field at\.\*\.note of Put is rejected while n2/)
    assert.strictEqual(reason([{ _tag: "Paid", id: 1 }, { _tag: "Cancelled", note: 2 }]), "")
  })

  it("is accepted if the union gained or lost other members", () => {
    const versions = [eventsOf(paid), eventsOf(cancelled, paid), eventsOf(paid, Struct({ other: Int }))]
    for (const own of versions) {
      for (const other of versions) assert.strictEqual(checkOf(own, other).reason([{ _tag: "Paid", id: 1 }]), "")
    }
  })
})

it.effect("a node omits the digests rather than its capabilities if its metadata is full", () => {
  const layerOf = (id: string) => {
    class Flag extends Replicated.Service<Flag>()(id, {
      state: Int,
      commands: { Set: Replicated.command({ payload: { to: Schema.Option(Int) } }) },
      queries: {}
    }) {}
    return { layer: Flag.toLayer(0, { Set: (state) => [state, undefined] }) }
  }
  const others = Array.from({ length: 10 }, (_, n) => layerOf(`app/${"x".repeat(190)}${n}`).layer)
  class Late extends Replicated.Service<Late>()("app/Late", {
    state: Int,
    commands: { Add: Replicated.command({ success: Int }) },
    queries: {}
  }) {}
  const late = Late.toLayer(0, { Add: (count) => [count + 1, count + 1] })
  const nodeWith = (padding: number) => (options: Raft.Options) =>
    Replicated.node([layerOf("app/First").layer, ...others, late], {
      ...options,
      attributes: { padding: "x".repeat(padding) }
    })
  const attributesWith = (padding: number) =>
    TestCluster.scenario(nodeWith(padding), (cluster) =>
      cluster.leader.run(Effect.gen(function*() {
        assert.strictEqual(yield* Late.use((service) => service.Add()), 1)
        const [peer] = yield* Raft.Raft.use((raft) => raft.peers)
        return Object.keys(peer?.attributes ?? {})
      })))
  return Effect.gen(function*() {
    assert.include(yield* attributesWith(0), "effect-raft/digests")
    assert.notInclude(yield* attributesWith(1650), "effect-raft/digests")
  })
})
