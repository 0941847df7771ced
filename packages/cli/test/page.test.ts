/** Tests the page that shows operators their cluster. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import { HttpRouter } from "effect/http"
import { TestConsole } from "effect/testing"
import { freePorts } from "../../../test/freePorts.ts"
import * as TestNodes from "../../raft/test/TestNodes.ts"
import * as HealthSummary from "../src/internal/dashboard/healthSummary.ts"
import * as Page from "../src/internal/dashboard/page.ts"
import * as PageServer from "../src/internal/dashboard/pageServer.ts"
import * as Timeline from "../src/internal/dashboard/timeline.ts"
import * as Events from "../src/internal/diagnostics/events.ts"
import type { MemberReport, StatusReport } from "../src/internal/diagnostics/statusReport.ts"
import * as RunningCluster from "./RunningCluster.ts"

const member = (id: string, more: Partial<MemberReport> = {}): MemberReport => ({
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
  ...more
})

const reportOf = (more: Partial<StatusReport> = {}): StatusReport => ({
  cluster: "kv",
  leader: "n1",
  term: 1,
  commit: 7,
  members: ["n1", "n2", "n3"].map((id) => member(id)),
  alarms: [],
  backup: null,
  unreachable: {},
  absentLeader: null,
  reasons: {},
  ...more
})

describe("the sentence of the page", () => {
  const alarm = (kind: string) => ({ kind, about: "n2", message: `about the ${kind}`, since: 5, nodes: ["n2"] })
  const silent = member("n3", { role: null, notes: ["n3 was stopped (2026-12-24 12:40:11Z)"] })
  const [one, two] = [member("n1"), member("n2")]

  it("names what is worst", () => {
    const cases: ReadonlyArray<readonly [Partial<StatusReport>, string]> = [
      [{}, "good: All is well: n1 leads, and all 3 members answer."],
      [{ members: [one] }, "good: All is well: n1 leads."],
      [{ members: [one, member("n2", { lag: 20_000 })] }, "poor: n2 lags far behind."],
      [
        { alarms: [alarm("command"), alarm("room"), alarm("state"), alarm("disk")] },
        "poor: about the state. There are 3 more."
      ],
      [{ alarms: [alarm("later"), alarm("command")] }, "poor: about the command. There is 1 more."],
      [
        { members: [one, two, silent], alarms: [alarm("state")] },
        "poor: n3 was stopped. If one more voter fails, nothing can be written."
      ],
      [{ members: [one, two, member("n3"), { ...silent, isVoter: false }] }, "poor: n3 was stopped."],
      [
        { members: [one, two, member("n4"), silent, { ...silent, id: "n5" }] },
        "poor: n3 and n5 do not answer. If one more voter fails, nothing can be written."
      ],
      [
        { leader: null, reasons: { n2: ["only 1 of 3 voters answers"] } },
        "bad: There is no leader, so nothing can be written: only 1 of 3 voters answers."
      ],
      [{ leader: null, absentLeader: "n1" }, "bad: n1 leads, as others say, and does not answer."],
      [{ leader: null, members: [silent] }, "bad: No node answers."]
    ]
    for (const [more, said] of cases) {
      const { grade, sentence } = HealthSummary.of(reportOf(more))
      assert.strictEqual(`${grade}: ${sentence}`, said)
    }
  })
})

it("what several nodes tell, or have done alike, is one event", () => {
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
})

describe("the axis of the page", () => {
  const event = (at: number, kind: string) => ({ at, node: "n2", kind, message: kind })
  const spans = (events: Timeline.Past["events"], answers: boolean, leaders: Timeline.Past["leaders"] = []) =>
    Timeline.spansOf("n2", { events, leaders }, { from: 100, to: 200 }, answers)
      .map(({ from, kind, to }) => `${kind} ${from}-${to}`)

  it("shows when a member ran, led, and was gone", () => {
    assert.deepStrictEqual(spans([], true), ["runs 100-200"])
    assert.deepStrictEqual(spans([], false), [])
    const stopped = [event(50, "started"), event(120, "stopped"), event(130, "crashed"), event(130, "started")]
    assert.deepStrictEqual(spans(stopped, true), ["runs 100-120", "stopped 120-130", "runs 130-200"])
    assert.deepStrictEqual(spans([event(150, "started")], true), ["runs 150-200"])
    assert.deepStrictEqual(spans([event(150, "lost")], false), ["runs 100-150", "lost 150-200"])
    // Its return was not recorded.
    assert.deepStrictEqual(spans([event(150, "lost")], true), ["runs 100-150", "runs 150-200"])
    const leaders = [{ leader: "n2", term: 1, since: 10 }, { leader: "n1", term: 2, since: 180 }]
    assert.deepStrictEqual(spans([event(150, "failed")], false, leaders), [
      "runs 100-150",
      "lost 150-200",
      "leads 100-150"
    ])
  })
})

describe("effect-raft page", () => {
  const content = (report: StatusReport): Page.Content => ({
    report,
    past: {
      leaders: [{ leader: "n1", term: 1, since: 5, reason: "</style><b>" }],
      events: [{ at: 5, node: "n1", kind: "changed", message: "\"><img src=x>", by: "<script>ann</script>" }]
    },
    commits: [{ at: 5, commit: 1 }, { at: 1005, commit: 31 }],
    now: 2000
  })

  it("shows names and messages as text, wherever they stand", () => {
    const evil = "\"><script>alert('1')</script>&amp;"
    const alarm = { kind: "disk", about: evil, message: evil, since: 5, nodes: [evil] }
    const members = [member(evil, { address: evil, version: evil, notes: [evil] })]
    const page = Page.render(content(reportOf({ cluster: evil, leader: evil, members, alarms: [alarm] })))

    assert.notMatch(page, /<(?:script|img|b)\b/)
    assert.include(page, "&lt;script&gt;alert(&#39;1&#39;)&lt;/script&gt;&amp;amp;")
    assert.strictEqual(page.split("</style>").length, 2)
    assert.include(page, "30 entries/s")
  })

  it("answers only browsers that ask this machine by its own name, and only questions", async () => {
    const { dispose, handler } = HttpRouter.toWebHandler(PageServer.route(() => "<p>the page</p>"), {
      disableLogger: true
    })
    const ask = async (host: string, path = "/", method = "GET") =>
      handler(new Request(`http://x${path}`, { method, headers: { host } }))
    for (const host of ["127.0.0.1:7180", "localhost:7180", "localhost"]) {
      const response = await ask(host)
      assert.deepStrictEqual([response.status, await response.text()], [200, "<p>the page</p>"])
      assert.match(response.headers.get("content-security-policy") ?? "", /^default-src 'none'; style-src 'sha256-/)
    }
    for (const host of ["evil.example", "localhost.evil.example", "127.0.0.1.evil.example:7180", "", "10.0.0.1"]) {
      assert.strictEqual((await ask(host)).status, 403, host)
    }
    assert.strictEqual((await ask("localhost", "/", "POST")).status, 404)
    assert.strictEqual((await ask("localhost", "/other")).status, 404)
    await dispose()
  })

  it.effect("shows a running cluster, also while a member is gone", () =>
    RunningCluster.seeded(Effect.gen(function*() {
      const cluster = yield* RunningCluster.make()
      const { id } = yield* cluster.awaitLeader
      const other = id === "n1" ? "n2" : "n1"
      const looking = cluster.within(Effect.fnUntraced(function*(line) {
        const look = PageServer.watch(line)
        const before = yield* look
        yield* cluster.stop(other)
        return [before, yield* look]
      }))
      const [before, after] = yield* yield* TestNodes.result(looking)
      assert.include(before, `All is well: ${id} leads, and all 3 members answer.`)
      assert.include(after, `${other} was stopped`)
    })))

  it.effect("serves it on this machine, and refuses a port that is in use", () =>
    RunningCluster.seeded(Effect.gen(function*() {
      const cluster = yield* RunningCluster.make()
      const [port = 0] = yield* freePorts(1)
      yield* cluster.begin(["page", "--port", `${port}`])
      const lines = yield* TestNodes.until(
        Effect.map(TestConsole.logLines, (all) => Option.liftPredicate(all, (all) => all.length > 0))
      )
      assert.deepStrictEqual(lines, [`http://127.0.0.1:${port} shows the cluster, until Ctrl-C`])
      const page = yield* Effect.promise(async () => (await fetch(`http://127.0.0.1:${port}`)).text())
      assert.include(page, "All is well")

      const { code, err } = yield* cluster.effectRaft("page", "--port", `${port}`)
      assert.deepStrictEqual([code, err], [2, `127.0.0.1:${port} is in use. Give another --port`])
    })))
})
