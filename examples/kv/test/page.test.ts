import { assert, describe, it } from "@effect/vitest"
import * as NodeEvents from "../src/NodeEvents.ts"
import * as Chart from "../src/page/Chart.ts"
import * as Cluster from "../src/page/Cluster.ts"
import * as Diagnosis from "../src/page/Diagnosis.ts"
import * as Format from "../src/page/Format.ts"
import * as Latency from "../src/page/Latency.ts"
import { type Sample, windowMillis, type Writes } from "../src/page/Sample.ts"
import * as Store from "../src/page/Store.ts"
import * as Traffic from "../src/page/Traffic.ts"

const voters = ["n1", "n2", "n3"].map((id) => ({ id, role: "voter" as const }))

const follows: Sample = {
  at: 0,
  role: "follower",
  term: 1,
  leader: "n1",
  last: 10,
  snapshot: 0,
  members: voters,
  others: [],
  writes: null
}

const leads: Sample = {
  ...follows,
  role: "leader",
  others: [{ id: "n2", behind: 0, silence: 20 }, { id: "n3", behind: 4, silence: 30 }]
}

const now = 1_000_000

/** One sample per second, the last at `end`. */
const recentSamples = (sample: Sample, count: number, end = now): ReadonlyArray<Sample> =>
  Array.from({ length: count }, (_, i) => ({ ...sample, at: end - 1000 * (count - 1 - i) }))

/** Three nodes with n1 as the leader. */
const three = (): Cluster.Nodes => {
  const discovered = voters.reduce(
    (nodes, { id }) => Cluster.setAddress(nodes, { id, http: `${id}:80` }),
    new Map() as Cluster.Nodes
  )
  const first = Cluster.addSamples(discovered, "n1", recentSamples(leads, 10), now)
  return ["n2", "n3"].reduce((nodes, id) => Cluster.addSamples(nodes, id, recentSamples(follows, 10), now), first)
}

const statuses = (nodes: Cluster.Nodes, at: number) =>
  Cluster.shown(nodes, at).map((node) => Cluster.statusOf(nodes, node, at))

describe("the dashboard's cluster model", () => {
  it("summarizes the leader and the reachable nodes", () => {
    assert.strictEqual(Diagnosis.summary(new Map(), now), "Connecting to the nodes …")
    assert.strictEqual(
      Diagnosis.summary(three(), now),
      "n1 is the leader in term 1. 3 of 3 nodes reachable."
    )
    assert.deepStrictEqual(statuses(three(), now), ["leader", "follower", "follower"])

    const without = Cluster.disconnect(three(), "n1")

    assert.strictEqual(Diagnosis.summary(without, now), "No leader. 2 of 3 nodes reachable from this browser.")
    assert.deepStrictEqual(statuses(without, now), ["gone", "follower", "follower"])
  })

  it("reports a missing quorum only once every reachable voter has failed to elect a leader", () => {
    const campaigns: Sample = { ...follows, role: "pre-candidate", leader: null, reasons: ["a", "b"] }
    const campaigning = (ids: ReadonlyArray<string>, seconds: number) =>
      ids.reduce(
        (nodes, id) => Cluster.addSamples(nodes, id, recentSamples(campaigns, seconds), now),
        Cluster.disconnect(three(), "n1")
      )

    for (const nodes of [campaigning(["n2", "n3"], 2), campaigning(["n2"], 5)]) {
      assert.match(Diagnosis.summary(nodes, now), /^No leader\./)
      assert.deepStrictEqual(Diagnosis.reasons(nodes, now), [])
    }
    const stuck = campaigning(["n2", "n3"], 5)
    assert.match(Diagnosis.summary(stuck, now), /^No quorum: a leader needs 2 of 3 votes\./)
    assert.deepStrictEqual(Diagnosis.reasons(stuck, now), ["a; b.", "a; b."])
  })

  it("allows for a quorum among the voters that the browser cannot reach", () => {
    const campaigns: Sample = { ...follows, role: "pre-candidate", leader: null }
    const stuck = Cluster.addSamples(Cluster.disconnect(three(), "n1"), "n2", recentSamples(campaigns, 5), now)

    assert.strictEqual(
      Diagnosis.summary(Cluster.disconnect(stuck, "n3"), now),
      "No quorum, unless the unreachable nodes have one: a leader needs 2 of 3 votes. " +
        "1 of 3 nodes reachable from this browser."
    )
  })

  it("reports that its data is old when no node is reachable", () => {
    assert.include(Diagnosis.summary(three(), now + 4000), "last known state")
  })

  it("treats a connected but silent node, such as a paused one, as unreachable", () => {
    const later = now + 4000
    const nodes = Cluster.addSamples(three(), "n1", [{ ...leads, at: later }], later)

    assert.deepStrictEqual(statuses(nodes, later), ["leader", "gone", "gone"])
  })

  it("prefers the leader with the highest term to a partitioned one", () => {
    const nodes = Cluster.addSamples(three(), "n2", [{
      ...leads,
      at: now,
      term: 2,
      others: [{ id: "n3", behind: 7, silence: 0 }]
    }], now)

    assert.strictEqual(Cluster.leaderOf(nodes, now)?.id, "n2")
    assert.strictEqual(Cluster.lagOf(nodes, "n3", now), 7)
    assert.strictEqual(Cluster.lagOf(nodes, "n2", now), 0)
  })

  it("uses the leader's view of a node that the browser cannot reach", () => {
    const responsive = Cluster.addSamples(new Map(), "n1", [{ ...leads, at: now }], now)
    assert.deepStrictEqual(statuses(responsive, now), ["leader", "seen", "seen"])
    assert.strictEqual(
      Diagnosis.summary(responsive, now),
      "n1 is the leader in term 1. 3 of 3 nodes reachable."
    )

    const others = [{ id: "n2", behind: 0, silence: 3000 }, { id: "n3", behind: 0, silence: 10 }]
    const lost = Cluster.addSamples(responsive, "n1", [{ ...leads, at: now + 1, others }], now)
    assert.deepStrictEqual(statuses(lost, now), ["leader", "gone", "seen"])
  })

  it("shows a member without an address, and hides a removed node that is unreachable", () => {
    const joined = [...voters, { id: "n4", role: "learner" as const }]
    const nodes = Cluster.addSamples(three(), "n1", [{ ...leads, at: now + 1, members: joined }], now)
    assert.deepStrictEqual(statuses(nodes, now), ["leader", "follower", "follower", "gone"])

    const smaller = Cluster.addSamples(Cluster.disconnect(three(), "n3"), "n1", [{
      ...leads,
      at: now + 1,
      members: voters.slice(0, 2)
    }], now)
    assert.deepStrictEqual(Cluster.shown(smaller, now).map(({ id }) => id), ["n1", "n2"])
  })

  it("builds a timeline of roles and terms, with gaps where samples are missing", () => {
    const early = recentSamples(leads, 5, now - 20_000)
    const late = recentSamples({ ...follows, term: 2, leader: "n2" }, 5)
    const node = Cluster.addSamples(Cluster.addSamples(new Map(), "n1", early, now), "n1", late, now).get("n1")
    if (node === undefined) return assert.fail("there is no n1")

    const intervals = Cluster.intervalsOf(node, now)

    assert.deepStrictEqual(intervals.map(({ status, term }) => [status, term]), [
      ["leader", 1],
      ["gone", 1],
      ["follower", 2]
    ])
    assert.deepStrictEqual(intervals.map(({ from, to }) => [from - now, to - now]), [
      [-24_000, -19_000],
      [-19_000, -4000],
      [-4000, 0]
    ])
  })

  it("keeps the samples from before a restart, without duplicates", () => {
    const again = Cluster.addSamples(three(), "n1", recentSamples(leads, 10), now)
    assert.lengthOf(again.get("n1")?.samples ?? [], 10)

    const restarted = Cluster.addSamples(three(), "n1", [{ ...follows, at: now + 5000 }], now + 5000)
    assert.lengthOf(restarted.get("n1")?.samples ?? [], 11)
  })

  it("drops samples older than the time window", () => {
    const later = now + windowMillis + 10_000
    const nodes = Cluster.addSamples(three(), "n1", [{ ...leads, at: later }], later)
    assert.lengthOf(nodes.get("n1")?.samples ?? [], 1)
  })
})

describe("write throughput and latency", () => {
  const writes = (at: number, millis: ReadonlyArray<number>): Writes => ({
    since: at - 1000,
    counts: millis.map((each) => [Latency.bucketOf(each), 1]),
    slowest: Math.max(0, ...millis)
  })

  it("sums the writes of nodes whose intervals are not aligned", () => {
    const observed = (id: string, shift: number) => (nodes: Cluster.Nodes) =>
      Cluster.addSamples(
        nodes,
        id,
        recentSamples(leads, 10, now + shift).map((sample) => ({ ...sample, writes: writes(sample.at, [2, 2, 8]) })),
        now
      )
    const seconds = Traffic.seconds(observed("n2", 300)(observed("n1", 0)(new Map())), now)

    const steady = seconds.slice(2, -1)
    assert.isAtLeast(steady.length, 6)
    for (const { median = 0, perSecond, slowest } of steady) {
      assert.strictEqual(perSecond, 6)
      assert.strictEqual(slowest, 8)
      assert.isTrue(median >= 2 && median < 2.2, `${median}`)
    }
  })

  it("has no latency for seconds without writes, and omits seconds without samples", () => {
    const nodes = Cluster.addSamples(new Map(), "n1", [{ ...leads, at: now, writes: writes(now, []) }], now)

    assert.deepStrictEqual(Traffic.seconds(nodes, now), [{
      at: now - 1000,
      perSecond: 0,
      median: undefined,
      slowest: undefined
    }])
  })

  it("does not report zero writes when the leader has lost its samples", () => {
    const silent = recentSamples({ ...follows, leader: "n2" }, 10).map((sample) => ({
      ...sample,
      writes: writes(sample.at, [])
    }))
    const nodes = Cluster.addSamples(new Map(), "n1", silent, now)
    assert.deepStrictEqual(Traffic.seconds(nodes, now), [])
  })

  it("records each latency within 9%", () => {
    for (const millis of [0.06, 1, 3.3, 47, 1500, 40_000]) {
      const bound = Latency.boundOf(Latency.bucketOf(millis))
      assert.isTrue(bound >= millis * 0.999 && bound < millis * 1.1, `${millis} became ${bound}`)
    }
    assert.strictEqual(Latency.bucketOf(0), 0)
    assert.strictEqual(Latency.bucketOf(1e9), Latency.bucketOf(1e10))
  })
})

describe("numbers and charts", () => {
  it("use readable units", () => {
    assert.deepStrictEqual([0.347, 2.14, 48, 994, 1300, 12_400].map(Format.duration), [
      "0.35 ms",
      "2.1 ms",
      "48 ms",
      "990 ms",
      "1.3 s",
      "12 s"
    ])
    assert.deepStrictEqual([Format.counted(1, "key"), Format.counted(1234, "key")], ["1 key", "1,234 keys"])
    assert.deepStrictEqual([0, 1, 3, 60, 200].map(Chart.roundUp), [1, 1, 5, 100, 200])
  })

  it("leave a gap where there is no data", () => {
    const points = [[now - 10_000, 1], [now - 9000, 1], [now - 1000, 0], [now, 0]] as const
    const outline = Chart.line(points, (value) => value, now)

    assert.lengthOf(outline.match(/M/g) ?? [], 2)
    assert.isTrue(outline.endsWith("L1000.0 100.0"), outline)
  })
})

describe("the event list", () => {
  const observed = (before: Sample | undefined, after: Sample) =>
    NodeEvents.between("n1", before, after).map(({ text }) => text)
  const others = (silence: number) => [{ id: "n2", behind: 0, silence }]

  it("reports elections", () => {
    const campaigning = { ...follows, role: "candidate", term: 2 } as const
    assert.deepStrictEqual(observed(undefined, follows), ["n1 started."])
    assert.deepStrictEqual(observed(follows, campaigning), ["n1 started an election for term 2."])
    assert.deepStrictEqual(observed(campaigning, { ...leads, term: 2 }), ["n1 was elected leader for term 2."])
    assert.deepStrictEqual(observed(leads, { ...follows, term: 2 }), ["n1 stepped down."])
    assert.deepStrictEqual(observed(leads, leads), [])
  })

  it("reports the loss and return of a node once, and only on the leader", () => {
    const [responsive, lost] = [{ ...leads, others: others(100) }, { ...leads, others: others(2100) }]
    assert.deepStrictEqual(observed(responsive, lost), ["n2 is not responding to n1."])
    assert.deepStrictEqual(observed(lost, { ...leads, others: others(3100) }), [])
    assert.deepStrictEqual(observed(lost, responsive), ["n2 is responding again."])
    assert.deepStrictEqual(observed(responsive, { ...lost, at: 9000 }), [], "n1 itself was paused")
  })

  it("reports snapshots and membership changes", () => {
    const joined = { ...leads, members: [...voters, { id: "n4", role: "learner" as const }] }
    const promoted = { ...leads, members: [...voters, { id: "n4", role: "voter" as const }] }
    assert.deepStrictEqual(observed(follows, { ...follows, snapshot: 12_000 }), [
      "n1 has a new snapshot, up to entry 12,000."
    ])
    assert.deepStrictEqual(observed(leads, joined), ["n4 joined as a learner."])
    assert.deepStrictEqual(observed(joined, promoted), ["n4 was promoted to voter."])
    assert.deepStrictEqual(observed(promoted, leads), ["n4 is no longer a member."])
  })
})

describe("the key client", () => {
  it("describes the outcome and the next step for each error", () => {
    const leader = { id: "n2", http: "kv2:80" }
    assert.include(Store.writeProblem(421, { _tag: "NotLeader", leader }, false), "Open its dashboard: http://kv2:80/")
    assert.include(Store.writeProblem(421, { _tag: "NotLeader", leader: null }, false), "there is no leader")
    assert.include(Store.writeProblem(504, { _tag: "Unknown" }, false), "may have happened")
    assert.include(Store.writeProblem(412, { _tag: "PreconditionFailed" }, false), "another client")
    assert.include(Store.writeProblem(412, { _tag: "PreconditionFailed" }, true), "already exists")
    assert.include(
      Store.writeProblem(413, { _tag: "TooLarge", detail: "a value has more than 9 bytes" }, true),
      "9 bytes"
    )
  })

  it("does not describe a failed read as a change", () => {
    for (const _tag of ["NotLeader", "Busy", "Unknown"]) assert.notInclude(Store.readProblem(500, { _tag }), "change")
  })

  it("builds a path for every key that a browser can request", () => {
    assert.strictEqual(Store.pathOf("a/b cas?"), "/kv/a%2Fb%20cas%3F")
    assert.isUndefined(Store.pathOf(".."))
  })
})
