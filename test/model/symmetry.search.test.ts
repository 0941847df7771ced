/**
 * Tests that the model checker's state reduction is sound.
 *
 * Small models are searched again without reduction, which must find no state that the reduced search misses.
 */
import * as EngineCluster from "@effect-raft/testing/EngineCluster"
import * as Script from "@effect-raft/testing/Script"
import { assert, describe, it } from "@effect/vitest"
import * as StateHash from "./stateHash.ts"
import * as Symmetry from "./symmetry.ts"
import * as Transitions from "./transitions.ts"

interface Small {
  readonly setup: ReadonlyArray<string>
  readonly allowance: Partial<Transitions.Allowance>
  readonly wishes?: ReadonlyArray<string>
  readonly readers?: Transitions.Limits["readers"]
}

const elected = ["node n1 n2 n3", "timeout n1", "deliver"]

const models: Readonly<Record<string, Small>> = {
  "commands on slow disks, and a crash": {
    setup: [...elected, "disk n2 slow", "disk n3 slow"],
    allowance: { proposals: 1, crashes: 1 }
  },
  "two nodes that crash before they have voted": {
    setup: ["node n1 n2", "disk n1 slow", "disk n2 slow"],
    allowance: { timeouts: 1, crashes: 1 }
  },
  "leases of two nodes": {
    setup: ["node n1 n2", "timeout n1", "deliver"],
    allowance: { timeouts: 2, heartbeats: 1, leaseReads: 1 }
  },
  "disk corruption": {
    setup: ["node n1 n2", "timeout n1", "deliver"],
    allowance: { timeouts: 2, crashes: 1, damages: 1 }
  },
  "disk loss": {
    setup: ["disks named", "node n1 n2", "timeout n1", "deliver", "timeout n1", "deliver"],
    allowance: { timeouts: 1, crashes: 1, wipes: 1 }
  },
  "an undetectable loss of entries": {
    setup: ["node n1 n2", "timeout n1", "deliver", "propose n1", "deliver", "crash n2", "tear n2 from 2", "restart n2"],
    allowance: { timeouts: 1, heartbeats: 2 }
  },
  "reads on any node": { setup: elected, allowance: { timeouts: 0, heartbeats: 1, reads: 1 }, readers: "all" },
  "a leader that is removed": {
    setup: ["node n1 n2", "timeout n1", "deliver"],
    allowance: { timeouts: 1, crashes: 1 },
    wishes: ["change ? remove n1"]
  },
  "a snapshot on a slow disk": {
    setup: [
      "settings electionTimeout=1 heartbeatInterval=0.5 snapshotEntries=2 entriesKept=0 snapshotChunkBytes=2",
      "node n1 n2 voters=n1,n2,n3 term=1 log=1-3@1 snapshot=2 first=3 commit=3",
      "node n3 voters=n1,n2,n3 term=1 log=1@1",
      "isolate n3",
      "timeout n1",
      "deliver",
      "heal",
      "timeout n1",
      "drop n1→n2 AppendEntries",
      "disk n3 slow"
    ],
    allowance: { crashes: 1, losses: 1 }
  }
}

const limitsOf = ({ allowance, readers = "leaders", wishes = [] }: Small): Transitions.Limits => {
  const none = { timeouts: 0, heartbeats: 0, losses: 0, repetitions: 0, proposals: 0, forwarded: 0, reads: 0 }
  const others = { maxTerm: 9, maxFlights: 99, isOrdered: true, keepsSpent: false }
  return {
    allowance: { ...none, leaseReads: 0, hints: 0, crashes: 0, damages: 0, wipes: 0, ...allowance },
    wishes,
    readers,
    ...others
  }
}

const hashOf = (world: Transitions.World, fixed: ReadonlySet<string>): number => {
  const flights = Transitions.openFlights(world)
  return StateHash.hashOf(Symmetry.make(world.cluster, fixed, flights), world.left, flights, true)
}

/**
 * Summarizes the observable state without node IDs. It is independent of the checker, so the two cannot omit the same
 * field.
 */
const summaryOf = ({ cluster: { flights, history, nodes }, left, stale }: Transitions.World): string => {
  const seen = [...nodes.values()].map(({ disk, held, id, isUp, state, stored }) => {
    const { entries, hardState } = stored
    const kept = [hardState.term, hardState.votedFor === id, entries.map(({ term }) => term), stored.snapshot?.index]
    if (!isUp) return JSON.stringify(kept)
    const { commit, durability, forwarded, leader, log, role, term, votedFor } = state
    const part = [role._tag, term, votedFor === undefined, leader === undefined, forwarded.length]
    return JSON.stringify([
      kept,
      part,
      log.runs,
      log.last,
      commit,
      durability.durable,
      disk.waiting.length,
      held.length
    ])
  })
  const messages = flights.filter((flight) => !stale.includes(flight)).map(({ message }) => {
    const { from: _, ...others } = message
    return JSON.stringify({ ...others, round: 0, read: 0, sequence: 0, snapshot: 0, memberships: 0 })
  })
  const reads = [...history.reads.values()]
  return JSON.stringify([seen.sort(), messages.sort(), reads, history.committed.length, history.outcomes.size, left])
}

/** Fields on which no rule depends. */
const irrelevant = ["seed", "tidings", "freshAt", "refused"]

/** Serializes a whole state. */
const serialize = (world: Transitions.World): string => {
  const { cluster: { history, nodes, now }, left } = world
  const { accepted, committed, committedIn, outcomes, reads } = history
  const held = [...nodes.values()].map(({ contents, disk, held, isUp, state, stored }) =>
    isUp ? [stored, state, disk.waiting, held, contents.length] : [stored]
  )
  const flights = Transitions.openFlights(world).map(({ message, to }) => [to, message])
  const details = [committed, committedIn, [...outcomes], [...reads], [...accepted]]
  return JSON.stringify(
    [held, flights, left, now, details],
    (key, value: unknown) => irrelevant.includes(key) ? undefined : value === Number.NEGATIVE_INFINITY ? "never" : value
  )
}

/** Returns all reachable states, deduplicated by key. */
const search = (
  model: Small,
  nameOf: (world: Transitions.World) => string | number
): ReadonlyArray<Transitions.World> => {
  const limits = limitsOf(model)
  const lines = ["settings electionTimeout=1 heartbeatInterval=0.5", ...model.setup].map((line) => `> ${line}`)
  const { cluster, text } = Script.play(lines.join("\n"))
  assert.notMatch(text, /^✗/m)
  const first = Transitions.initial(EngineCluster.copy(cluster, undefined, () => {}), limits)
  const known = new Set([nameOf(first)])
  const found = [first]
  for (const world of found) {
    for (const move of Transitions.movesOf(limits, world)) {
      const after = Transitions.after(limits, world, move)
      const name = nameOf(after)
      if (known.has(name)) continue
      known.add(name)
      found.push(after)
    }
  }
  return found
}

describe("the search of a model", () => {
  it("leaves earlier states unchanged when an operator request changes a follower", () => {
    const model = { setup: elected, allowance: {}, wishes: ["machine n2 waits", "crash n3"] }
    const recorded = new Map<Transitions.World, string>()
    search(model, (world) => {
      recorded.set(world, serialize(world))
      return serialize(world)
    })
    for (const [world, text] of recorded) assert.isTrue(serialize(world) === text)
  })

  for (const [name, model] of Object.entries(models)) {
    it(`misses no state of ${name}`, () => {
      const fixed = new Set(model.wishes === undefined ? [] : ["n1"])
      const all = search(model, serialize)
      const few = search(model, (world) => hashOf(world, fixed))

      const summaries = (worlds: ReadonlyArray<Transitions.World>) => [...new Set(worlds.map(summaryOf))].sort()
      assert.deepStrictEqual(summaries(few), summaries(all))
      assert.isBelow(few.length, all.length)
    })
  }
})
