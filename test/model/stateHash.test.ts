import * as EngineCluster from "@effect-raft/testing/EngineCluster"
import * as Script from "@effect-raft/testing/Script"
import { assert, describe, it } from "@effect/vitest"
import { State } from "effect-raft/engine"
import * as StateHash from "./stateHash.ts"
import * as Symmetry from "./symmetry.ts"

const setup = ["settings electionTimeout=1 heartbeatInterval=0.5", "node n1 n2 n3"]

/** Returns the hash of the state after a script. */
const hashAfter = (script: ReadonlyArray<string>, options: { fixed?: string; isOrdered?: boolean } = {}): number => {
  const { cluster, text } = Script.play([...setup, ...script].map((line) => `> ${line}`).join("\n"))
  assert.notMatch(text, /^✗/m)
  const fixed = new Set(options.fixed === undefined ? [] : [options.fixed])
  const symmetry = Symmetry.make(cluster, fixed, cluster.flights)
  return StateHash.hashOf(symmetry, [], cluster.flights, options.isOrdered ?? false)
}

/** Returns the same script with permuted node IDs. */
const renamed = (script: ReadonlyArray<string>): ReadonlyArray<string> => {
  const names: Readonly<Record<string, string>> = { n1: "n3", n2: "n1", n3: "n2" }
  return script.map((line) => line.replace(/n\d/g, (name) => names[name] ?? name))
}

const scripts: Readonly<Record<string, ReadonlyArray<string>>> = {
  "a pre-vote request": ["timeout n1"],
  "a vote": ["timeout n1", "deliver n1→n2", "deliver n2→n1", "deliver n1→n2"],
  "a leader": ["timeout n1", "deliver"],
  "entries in flight": ["timeout n1", "deliver", "propose n1", "deliver n1→n2", "cut n2→n1"],
  "a leader whose messages are dropped": ["timeout n1", "deliver", "propose n1", "drop n1→n2", "drop n1→n3"],
  "a slow disk": ["timeout n1", "deliver", "disk n2 slow", "propose n1", "deliver"],
  "a crashed node": ["timeout n1", "deliver", "crash n3 keeping 0"],
  "a crashed leader": ["timeout n1", "deliver", "crash n1 keeping 0"],
  "another leader": ["timeout n1", "deliver", "timeout n2", "deliver"],
  "a read": ["timeout n1", "deliver", "read n1"],
  "a read on a follower": ["timeout n1", "deliver", "read n2"],
  "a removal": ["timeout n1", "deliver", "change n1 remove n3", "deliver n1→n2"],
  "another removal": ["timeout n1", "deliver", "change n1 remove n1", "deliver n1→n2"],
  "a transfer": ["timeout n1", "deliver", "transfer n1 to n2 within 1"],
  "a proposal": ["timeout n1", "deliver", "propose n1"],
  "a forwarded proposal": ["timeout n1", "deliver", "propose n1 forwarded"],
  "a later time": ["timeout n1", "deliver", "wait 0.5"]
}

describe("the state hash", () => {
  it("does not depend on node IDs", () => {
    for (const [name, script] of Object.entries(scripts)) {
      assert.strictEqual(hashAfter(script), hashAfter(renamed(script)), name)
    }
  })

  it("differs if a node is exempt from symmetry reduction", () => {
    const script = ["timeout n1", "deliver"]

    assert.notStrictEqual(hashAfter(script, { fixed: "n1" }), hashAfter(renamed(script), { fixed: "n1" }))
  })

  it("differs for scripts that lead to different states", () => {
    const hashes = new Set(Object.values(scripts).map((script) => hashAfter(script)))

    assert.strictEqual(hashes.size, Object.keys(scripts).length)
  })

  it("covers notices, the leader's promise and a follower's pace", () => {
    const lines = ["settings sendsNotices=true", "node n1 n2 n3*", "timeout n1", "deliver", "disk n2 slow"]
    const script = [...lines, "propose n1 forwarded", "deliver"].map((line) => `> ${line}`).join("\n")
    const hashWith = (id: string, change: (state: State.State) => State.State) => {
      const { cluster } = Script.play(script)
      const node = EngineCluster.nodeOf(cluster, id)
      node.state = change(node.state)
      return StateHash.hashOf(Symmetry.make(cluster, new Set(), cluster.flights), [], cluster.flights, false)
    }
    const asLeader = (change: (role: State.Leader) => Partial<State.Leader>) =>
      hashWith(
        "n1",
        (state) => State.isLeader(state) ? { ...state, role: { ...state.role, ...change(state.role) } } : state
      )

    const hashes = [
      asLeader(() => ({})),
      asLeader(() => ({ vouched: undefined })),
      asLeader(({ progress }) => ({ progress: progress.map((each) => ({ ...each, pace: undefined })) })),
      hashWith("n2", (state) => ({ ...state, noticed: undefined }))
    ]

    assert.strictEqual(new Set(hashes).size, hashes.length)
  })

  it("does not depend on how long the cluster has been running", () => {
    const late = ["timeout n1", "deliver", "run 20"]

    assert.strictEqual(hashAfter([...late, "timeout n1"]), hashAfter([...late, "run 30", "timeout n1"]))
  })

  it("depends on message order only with FIFO links", () => {
    const script = ["timeout n1", "deliver", "propose n1", "propose n1"]
    const reordered = [...script, "postpone n1→n2 AppendEntries first"]

    assert.strictEqual(hashAfter(script), hashAfter(reordered))
    assert.notStrictEqual(hashAfter(script, { isOrdered: true }), hashAfter(reordered, { isOrdered: true }))
  })
})
