/** Tests the cluster dashboard. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import { TestConsole } from "effect/testing"
import { freePorts } from "../../../../../test/fixtures/freePorts.ts"
import * as TestNodes from "../../../../../test/fixtures/TestNodes.ts"
import * as Page from "../../../src/internal/dashboard/page.ts"
import * as PageServer from "../../../src/internal/dashboard/pageServer.ts"
import * as Timeline from "../../../src/internal/dashboard/timeline.ts"
import * as Events from "../../../src/internal/diagnostics/events.ts"
import * as HealthSummary from "../../../src/internal/diagnostics/healthSummary.ts"
import type { MemberReport, StatusReport } from "../../../src/internal/diagnostics/statusReport.ts"
import * as RunningCluster from "../../RunningCluster.ts"

const member = (id: string, overrides: Partial<MemberReport> = {}): MemberReport => ({
  id,
  address: `${id}:1`,
  isVoter: true,
  role: id === "n1" ? "leader" : "follower",
  term: 1,
  commit: 7,
  applied: 7,
  lag: 0,
  dataBytes: null,
  release: null,
  version: null,
  notes: [],
  ...overrides
})

const reportOf = (overrides: Partial<StatusReport> = {}): StatusReport => ({
  cluster: "kv",
  leader: "n1",
  term: 1,
  commit: 7,
  members: ["n1", "n2", "n3"].map((id) => member(id)),
  alarms: [],
  featureLevel: null,
  backup: null,
  unreachable: {},
  absentLeader: null,
  reasons: {},
  ...overrides
})

describe("the health summary", () => {
  const alarm = (kind: string) => ({ kind, about: "n2", message: `about the ${kind}`, since: 5, nodes: ["n2"] })
  const stoppedMember = member("n3", { role: null, notes: ["n3 was stopped (2026-12-24 12:40:11Z)"] })
  const [one, two] = [member("n1"), member("n2")]

  it("reports the most severe problem", () => {
    const cases: ReadonlyArray<readonly [Partial<StatusReport>, string]> = [
      [{}, "good: Healthy: n1 is the leader and all 3 members are reachable."],
      [{ members: [one] }, "good: Healthy: n1 is the leader."],
      [{ members: [one, member("n2", { lag: 20_000 })] }, "poor: n2 is lagging far behind."],
      [
        { alarms: [alarm("command"), alarm("room"), alarm("state"), alarm("disk")] },
        "poor: about the state. 3 more alarms."
      ],
      [{ alarms: [alarm("later"), alarm("command")] }, "poor: about the command. 1 more alarm."],
      [
        { members: [one, two, stoppedMember], alarms: [alarm("state")] },
        "poor: n3 was stopped. One more voter failure will cause quorum loss."
      ],
      [{ members: [one, two, member("n3"), { ...stoppedMember, isVoter: false }] }, "poor: n3 was stopped."],
      [
        { members: [one, two, member("n4"), stoppedMember, { ...stoppedMember, id: "n5" }] },
        "poor: n3 and n5 are unreachable. One more voter failure will cause quorum loss."
      ],
      [
        { leader: null, reasons: { n2: ["only 1 of 3 voters answers"] } },
        "bad: There is no leader, so writes are unavailable: only 1 of 3 voters answers."
      ],
      [{ leader: null, absentLeader: "n1" }, "bad: Reported leader n1 is unreachable."],
      [{ leader: null, members: [stoppedMember] }, "bad: No node is reachable."]
    ]
    for (const [overrides, expected] of cases) {
      const { grade, message } = HealthSummary.of(reportOf(overrides))
      assert.strictEqual(`${grade}: ${message}`, expected)
    }
  })
})

it("duplicate events from several nodes are merged", () => {
  const event = (at: number, node: string, by?: string) => ({
    at,
    node,
    kind: "changed",
    message: "it",
    ...(by && { by })
  })
  const started = event(5, "n1")
  const all = [[started, event(20_000, "n1", "ann"), event(20_100, "n2", "ann")], [started, event(40_000, "n1", "ann")]]
  assert.deepStrictEqual(Events.merge(all).map(({ at }) => at), [5, 20_000, 40_000])
  assert.strictEqual(Events.merge([[started], [event(5, "n2")]]).length, 2)
  const repeated = [event(1, "n1", "ann"), event(2, "n2", "ann"), event(3, "n1", "ann"), event(4, "n2", "ann")]
  assert.deepStrictEqual(Events.merge([repeated, repeated]).map(({ at }) => at), [1, 3])
})

describe("the timeline", () => {
  const event = (at: number, kind: string) => ({ at, node: "n2", kind, message: kind })
  const spans = (events: Timeline.History["events"], isReachable: boolean, leaders: Timeline.History["leaders"] = []) =>
    Timeline.spansOf("n2", { events, leaders }, { from: 100, to: 200 }, isReachable)
      .map(({ from, kind, to }) => `${kind} ${from}-${to}`)

  it("shows when a member was running, the leader, or down", () => {
    assert.deepStrictEqual(spans([], true), ["runs 100-200"])
    assert.deepStrictEqual(spans([], false), [])
    const stopped = [event(50, "started"), event(120, "stopped"), event(130, "crashed"), event(130, "started")]
    assert.deepStrictEqual(spans(stopped, true), ["runs 100-120", "stopped 120-130", "runs 130-200"])
    assert.deepStrictEqual(spans([event(150, "started")], true), ["runs 150-200"])
    assert.deepStrictEqual(spans([event(150, "lost")], false), ["runs 100-150", "lost 150-200"])
    // The member is reachable again, but no event recorded its return.
    assert.deepStrictEqual(spans([event(150, "lost")], true), ["runs 100-150", "runs 150-200"])
    const leaders = [{ leader: "n2", term: 1, since: 10 }, { leader: "n1", term: 2, since: 180 }]
    assert.deepStrictEqual(spans([event(150, "failed")], false, leaders), [
      "runs 100-150",
      "lost 150-200",
      "leads 100-150"
    ])
  })
})

describe("effect-raft dashboard", () => {
  const content = (report: StatusReport): Page.Content => ({
    report,
    history: {
      leaders: [{ leader: "n1", term: 1, since: 5, reason: "</style><b>" }],
      events: [{ at: 5, node: "n1", kind: "changed", message: "\"><img src=x>", by: "<script>ann</script>" }]
    },
    commits: [{ at: 5, commit: 1 }, { at: 1005, commit: 31 }],
    now: 2000
  })

  it("escapes names and messages everywhere on the page", () => {
    const evil = "\"><script>alert('1')</script>&amp;"
    const alarm = { kind: "disk", about: evil, message: evil, since: 5, nodes: [evil] }
    const members = [member(evil, { address: evil, version: evil, notes: [evil] })]
    const page = Page.render(content(reportOf({ cluster: evil, leader: evil, members, alarms: [alarm] })))

    assert.notMatch(page, /<(?:script|img|b)\b/)
    assert.include(page, "&lt;script&gt;alert(&#39;1&#39;)&lt;/script&gt;&amp;amp;")
    assert.strictEqual(page.split("</style>").length, 2)
    assert.include(page, "30 entries/s")
  })

  it.effect("shows a running cluster before and after a member stops", () =>
    RunningCluster.seeded(Effect.gen(function*() {
      const cluster = yield* RunningCluster.make()
      const { id } = yield* cluster.awaitLeader
      const other = id === "n1" ? "n2" : "n1"
      const rendering = cluster.within(Effect.fnUntraced(function*(connection) {
        const refresh = PageServer.watch(connection)
        const before = yield* refresh
        yield* cluster.stop(other)
        return [before, yield* refresh]
      }))
      const [before, after] = yield* yield* TestNodes.result(rendering)
      assert.include(before, `Healthy: ${id} is the leader and all 3 members are reachable.`)
      assert.include(after, `${other} was stopped`)
    })))

  it.effect("serves the page only at the printed URL, and fails if the port is in use", () =>
    RunningCluster.seeded(Effect.gen(function*() {
      const cluster = yield* RunningCluster.make()
      const [port = 0] = yield* freePorts(1)
      yield* cluster.fork(["dashboard", "--port", `${port}`])
      const lines = yield* TestNodes.until(
        Effect.map(TestConsole.logLines, (all) => Option.liftPredicate(all, (all) => all.length > 0))
      )
      const origin = `http://127.0.0.1:${port}`
      const request = (url: string, method = "GET") =>
        Effect.promise(async () => {
          const response = await fetch(url, { method })
          return { status: response.status, headers: response.headers, text: await response.text() }
        })
      for (const url of [origin, `${origin}/?token=`, `${origin}/?token=${crypto.randomUUID()}`]) {
        const { status, text } = yield* request(url)
        assert.deepStrictEqual([status, text], [403, "Open the whole URL that `effect-raft dashboard` has printed."])
      }
      const [, url = ""] = /^Serving the dashboard at (\S+) \(Ctrl-C to stop\)$/.exec(lines.join("\n")) ?? []
      assert.include(url, `${origin}/?token=`)
      const { headers, text } = yield* request(url)
      assert.include(text, "Healthy")
      assert.match(headers.get("content-security-policy") ?? "", /^default-src 'none'; style-src 'sha256-/)
      assert.strictEqual((yield* request(url, "POST")).status, 404)

      const { code, err } = yield* cluster.effectRaft("dashboard", "--port", `${port}`)
      assert.deepStrictEqual([code, err], [2, `127.0.0.1:${port} is in use. Choose another --port`])
    })))
})
