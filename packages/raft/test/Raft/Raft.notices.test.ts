/** Tests commit notices on whole nodes, in virtual time. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Fiber, type Scope, Struct } from "effect"
import { Message } from "effect-raft/engine"
import * as Operator from "effect-raft/Operator"
import { type Connection, type Self, Transport } from "effect-raft/Transport"
import * as TestNodes from "../../../../test/fixtures/TestNodes.ts"
import * as VirtualTime from "../../../../test/fixtures/VirtualTime.ts"

/** The delay of each message, in milliseconds. */
const delay = 10

const test = <E>(name: string, body: () => Effect.Effect<void, E, Scope.Scope>) =>
  it.effect(name, () => TestNodes.seeded(Effect.suspend(body)).pipe(Effect.provide(VirtualTime.layer)))

const wrap = (
  { join }: Transport["Service"],
  change: (connection: Connection) => Connection,
  changeSelf = (self: Self) => self
) => Transport.of({ join: (self, receive) => Effect.map(join(changeSelf(self), receive), change) })

const start = Effect.fnUntraced(function*(options: TestNodes.Options = {}) {
  const nodes = yield* TestNodes.make({ forwards: true, ...options })
  const leader = yield* nodes.awaitLeader
  const [caller = "", third = ""] = ["n1", "n2", "n3"].filter((id) => id !== leader.id)
  yield* VirtualTime.pass(1500)
  yield* nodes.network.change({ delay: [delay, delay] })
  /** Proposes a command on a node, and returns its latency in round trips. */
  const roundTripsOn = Effect.fnUntraced(function*(id: string) {
    const before = yield* Clock.currentTimeMillis
    const proposing = Effect.andThen(nodes.get(id).raft.propose("command"), Clock.currentTimeMillis)
    return ((yield* yield* TestNodes.result(proposing)) - before) / (2 * delay)
  })
  // The first command opens the follower's session.
  yield* roundTripsOn(caller)
  return { caller, leader, nodes, roundTripsOn, third }
})

/** Records the receivers of commit notices. */
const recording = (receivers: Set<string>) => (connection: Connection): Connection => ({
  ...connection,
  send: (to, envelope) => {
    if (envelope.message._tag === "AppendEntries" && Message.isNotice(envelope.message)) receivers.add(to)
    return connection.send(to, envelope)
  }
})

describe("a command on a follower", () => {
  test("takes one round trip", () =>
    Effect.gen(function*() {
      const { caller, roundTripsOn } = yield* start()
      assert.strictEqual(yield* roundTripsOn(caller), 1)
    }))

  test("takes one round trip on a transport that carries only the required fields of a message", () =>
    Effect.gen(function*() {
      const required = [
        "_tag",
        "from",
        "term",
        "previous",
        "last",
        "runs",
        "memberships",
        "commit",
        "sequence"
      ] as const
      const reduce = (message: Message.Message) =>
        message._tag === "AppendEntries" ? Struct.pick(message, required) : message
      const transport = (connection: Connection): Connection => ({
        ...connection,
        send: (to, envelope) => connection.send(to, { ...envelope, message: reduce(envelope.message) })
      })
      const { caller, roundTripsOn } = yield* start({ transport: (_, __, inner) => wrap(inner, transport) })
      assert.strictEqual(yield* roundTripsOn(caller), 1)
    }))

  test("is visible to a read on the leader that has not received its acknowledgement", () =>
    Effect.gen(function*() {
      const { caller, leader, nodes, roundTripsOn, third } = yield* start()
      yield* nodes.network.cut(leader.id, third)
      yield* Effect.forkChild(Effect.delay(nodes.network.cut(caller, leader.id), 1.5 * delay))
      yield* roundTripsOn(caller)
      assert.lengthOf(leader.applied, 1)
      yield* nodes.network.heal

      assert.strictEqual(yield* yield* TestNodes.result(leader.raft.read("count")), 2)
    }))

  /** A follower has acknowledged a command, and the leader receives no acknowledgement until the network heals. */
  const startAhead = Effect.gen(function*() {
    const { caller, leader, nodes, roundTripsOn, third } = yield* start()
    yield* nodes.network.cut(leader.id, third)
    yield* Effect.forkChild(Effect.delay(nodes.network.cut(caller, leader.id), 1.5 * delay))
    yield* roundTripsOn(caller)
    const { commit: acknowledged } = yield* nodes.get(caller).raft.status
    return { acknowledged, heal: nodes.network.heal, leader }
  })

  test("is in a snapshot of the leader that has not received its acknowledgement", () =>
    Effect.gen(function*() {
      const { acknowledged, heal, leader } = yield* startAhead
      yield* Effect.forkChild(Effect.delay(heal, 5 * delay))

      assert.strictEqual(yield* yield* TestNodes.result(leader.raft.snapshot), acknowledged)
    }))

  test("does not prevent a snapshot of a leader that has lost its quorum", () =>
    Effect.gen(function*() {
      const { acknowledged, leader } = yield* startAhead

      assert.strictEqual(yield* yield* TestNodes.result(Effect.timeout(leader.raft.snapshot, 2000)), acknowledged - 1)
    }))
})

describe("commit notices", () => {
  test("end as soon as a member returns with a release that does not advertise them", () =>
    Effect.gen(function*() {
      const receivers = new Set<string>()
      const rolledBack = new Set<string>()
      const advertise = (self: Self): Self => {
        if (!rolledBack.has(self.node)) return self
        const words = self.attributes["effect-raft"]?.replace(" @notices", "") ?? ""
        return { ...self, attributes: { ...self.attributes, "effect-raft": words } }
      }
      const { caller, nodes, roundTripsOn, third } = yield* start({
        transport: (_, __, inner) => wrap(inner, recording(receivers), advertise)
      })
      assert.sameMembers([...receivers], [caller, third])
      yield* nodes.stop(caller)
      rolledBack.add(caller)
      yield* nodes.start(caller)
      receivers.clear()
      yield* roundTripsOn(caller)

      assert.strictEqual(yield* roundTripsOn(caller), 2)
      assert.deepStrictEqual([...receivers], [third])
    }))

  test("are not sent on a transport without handshake callbacks, which would report a rollback late", () =>
    Effect.gen(function*() {
      const receivers = new Set<string>()
      const transport = (connection: Connection) => recording(receivers)(Struct.omit(connection, ["introduce"]))
      const { caller, roundTripsOn } = yield* start({
        transport: (_, __, inner) => wrap(inner, transport, Struct.omit(["judge", "past"]))
      })

      assert.strictEqual(yield* roundTripsOn(caller), 2)
      assert.isEmpty(receivers)
    }))
})

describe("the leader's status for an operator of 0.13.0", () => {
  /** Blanks the request's field that 0.13.0 does not send. */
  const asOldOperator = ({ notes, ...connection }: Connection): Connection => {
    assert.isDefined(notes)
    const field = `"acceptsLag":true`
    const blank = (note: Uint8Array) =>
      Buffer.from(Buffer.from(note).toString("latin1").replace(field, " ".repeat(field.length)), "latin1")
    return { ...connection, notes: { ...notes, send: (to, note) => notes.send(to, blank(note)) } }
  }

  /** A follower has acknowledged a command, and the leader receives no acknowledgement until the network heals. */
  const startAhead = Effect.gen(function*() {
    const { caller, leader, nodes, roundTripsOn, third } = yield* start({ config: { electionTimeout: 2000 } })
    const statusThrough = Effect.fnUntraced(function*(change: (connection: Connection) => Connection) {
      const connecting = Operator.connect({ members: [TestNodes.member(leader.id)] })
      const operator = yield* Effect.provideService(connecting, Transport, wrap(nodes.network, change))
      return Effect.map(operator.node(leader.id).status, ({ commit }) => commit)
    })
    const oldCommit = yield* statusThrough(asOldOperator)
    const newCommit = yield* statusThrough((connection) => connection)
    yield* nodes.network.cut(leader.id, third)
    yield* Effect.forkChild(Effect.delay(nodes.network.cut(caller, leader.id), 1.5 * delay))
    yield* roundTripsOn(caller)
    const { commit: acknowledged } = yield* nodes.get(caller).raft.status
    return { acknowledged, heal: nodes.network.heal, newCommit, oldCommit }
  })

  test("waits until the commit index covers every acknowledged command", () =>
    Effect.gen(function*() {
      const { acknowledged, heal, oldCommit } = yield* startAhead
      const asking = yield* Effect.forkChild(oldCommit)
      yield* VirtualTime.pass(5 * delay)
      yield* heal

      assert.strictEqual(yield* yield* TestNodes.result(Fiber.join(asking)), acknowledged)
    }))

  test("has no commit index if that takes long, unlike the status for a current operator", () =>
    Effect.gen(function*() {
      const { acknowledged, newCommit, oldCommit } = yield* startAhead

      assert.deepStrictEqual(yield* yield* TestNodes.result(Effect.all([newCommit, oldCommit])), [acknowledged - 1, 0])
    }))
})
