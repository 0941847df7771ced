import { assert, describe, it } from "@effect/vitest"
import { Chance, Engine, type Input, type Message, type Output, type State } from "effect-raft/engine"
import * as Seeds from "../../../../../../test/fixtures/Seeds.ts"
import { leading, node } from "../../../fixtures/Nodes.ts"

const chunkBytes = 100
const chunks = 30
const settings = { snapshotChunkBytes: chunkBytes, maxChunksInFlight: 8 }

interface Flight {
  readonly to: "n1" | "n2"
  readonly message: Message.Message
}

/** A leader that must send a snapshot to an empty n2, and the network between them. */
interface World {
  seed: Chance.Seed
  now: number
  leader: State.State
  follower: State.State
  /** Whether the snapshot is durably installed on the follower. */
  isInstalled: boolean
  flights: Array<Flight>
  held: Array<Flight & { readonly after: number }>
  chunksSent: number
}

const setUp = (seed: Chance.Seed): World => {
  const leader = leading({ terms: [1, 1, 1, 1], term: 1, boundary: 4, size: chunks * chunkBytes, settings })
  const follower = { ...node({ id: "n2", settings, seed: 5 }), now: leader.now }
  return {
    seed,
    now: leader.now,
    leader,
    follower,
    isInstalled: false,
    flights: [],
    held: [],
    chunksSent: 0
  }
}

const draw = (world: World, below: number): number => {
  const [value, seed] = Chance.between(world.seed, 0, below)
  world.seed = seed
  return value
}

const send = (world: World, outputs: ReadonlyArray<Output.Output>): void => {
  for (const output of outputs) {
    if (output._tag !== "Send" || (output.to !== "n1" && output.to !== "n2")) continue
    const { after, message, to } = output
    if (message._tag === "InstallSnapshot" && message.length > 0) world.chunksSent++
    if (after === 0) world.flights.push({ to, message })
    else world.held.push({ to, message, after })
  }
}

const take = (world: World, target: "leader" | "follower", input: Input.Input): void => {
  const [after, outputs] = Engine.step(world[target], input)
  world[target] = after
  send(world, outputs)
}

const deliver = (world: World, { message, to }: Flight): void => {
  const batch = message._tag === "InstallSnapshot" && message.length > 0 ? 1 : undefined
  take(world, to === "n1" ? "leader" : "follower", { _tag: "Receive", now: world.now, message, batch })
}

/** Completes the follower's writes up to the given one. */
const persist = (world: World, wanted: number): void => {
  const write = Math.min(wanted, world.follower.durability.issued)
  if (write <= world.follower.durability.persisted) return
  world.isInstalled ||= world.follower.snapshot.index > 0 && write === world.follower.durability.issued
  take(world, "follower", { _tag: "Persisted", now: world.now, write })
  world.flights.push(...world.held.filter(({ after }) => after <= write))
  world.held = world.held.filter(({ after }) => after > write)
}

const flush = (world: World): void => persist(world, world.follower.durability.issued)

/** Sends a heartbeat. The leader's disk is fast and the third node acknowledges everything, so the leader stays. */
const beat = (world: World): void => {
  world.now += 75
  take(world, "leader", { _tag: "Timer", now: world.now })
  take(world, "leader", { _tag: "Persisted", now: world.now, write: world.leader.durability.issued })
  const { last } = world.leader.log
  const sequence = world.leader.role._tag === "Leader" ? world.leader.role.sequence : 0
  const { term } = world.leader
  const message = {
    _tag: "AppendReply",
    from: "n3",
    term,
    sequence,
    accepted: true,
    match: last,
    last,
    runs: []
  } as const
  take(world, "leader", { _tag: "Receive", now: world.now, message, batch: undefined })
}

/** Restarts the follower from its disk, discarding any partial snapshot. */
const restart = (world: World): void => {
  if (world.follower.snapshot.index > 0) return
  world.held = []
  world.follower = { ...node({ id: "n2", settings, seed: 6, term: world.follower.term }), now: world.now }
}

/** Injects a random fault into the messages in flight. */
const injectFault = (world: World): void => {
  const roll = draw(world, 100)
  // Mostly in order.
  const i = roll < 45 ? draw(world, Math.max(1, world.flights.length)) : 0
  const flight = world.flights[i]
  if (roll < 4) beat(world)
  else if (roll < 5) restart(world)
  else if (roll < 25) persist(world, world.follower.durability.persisted + draw(world, 3))
  else if (flight !== undefined) {
    const isRepeated = roll < 30
    if (!isRepeated) world.flights.splice(i, 1)
    if (roll >= 38) deliver(world, flight)
  } else beat(world)
}

const hasArrived = ({ follower, leader }: World): boolean =>
  follower.snapshot.index === leader.snapshot.index && leader.role._tag === "Leader"
  && leader.role.progress.some(({ id, match }) => id === "n2" && match === leader.log.last)

/** Delivers everything in order, with a disk that keeps up. Returns the number of heartbeats needed. */
const heal = (world: World): number => {
  for (let beats = 0; beats < 100; beats++) {
    beat(world)
    while (world.flights.length > 0) {
      const flight = world.flights.shift()
      if (flight !== undefined) deliver(world, flight)
      flush(world)
    }
    if (hasArrived(world)) return beats
  }
  return Number.POSITIVE_INFINITY
}

describe("a snapshot transfer", () => {
  it("sends each chunk once if nothing is lost", () => {
    const world = setUp(1)
    const beats = heal(world)

    assert.isAtMost(beats, 1)
    assert.strictEqual(world.chunksSent, chunks)
    assert.isTrue(world.isInstalled)
  })

  const runs = Seeds.amount(300, 300, 100)

  it(`completes despite loss, duplication, reordering, a slow disk and restarts, in ${runs} simulations`, () => {
    let sent = 0
    let arrivedEarly = 0
    for (let seed = 0; seed < runs; seed++) {
      const world = setUp(seed * 7919)
      for (let happened = 0; happened < 800 && !hasArrived(world); happened++) injectFault(world)
      if (hasArrived(world)) arrivedEarly++

      assert.isAtMost(heal(world), 8, `seed ${seed}`)
      sent += world.chunksSent
    }
    // The faults must block the transfer in some simulations, but not in all.
    assert.isAbove(arrivedEarly, 0.1 * runs)
    assert.isBelow(arrivedEarly, 0.9 * runs)
    assert.isBelow(sent / runs, 6 * chunks)
  })
})
