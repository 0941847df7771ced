/**
 * Tests the alerts and dashboard in docs/monitoring against the metrics that nodes export, and with Prometheus if it is
 * installed (Debian package `prometheus`).
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { spawnSync } from "node:child_process"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { busyMachine } from "../fixtures/busyMachine.ts"
import * as Child from "../fixtures/Child.ts"
import { freePorts } from "../fixtures/freePorts.ts"
import { KvCluster } from "../fixtures/KvCluster.ts"
import { temporaryDirectory } from "../fixtures/temporaryDirectory.ts"
import { printed } from "./allMetrics.ts"

const docs = join(import.meta.dirname, "../../docs")
const alerts = readFileSync(join(docs, "monitoring/alerts.yml"), "utf8")
const dashboard = readFileSync(join(docs, "monitoring/dashboard.json"), "utf8")

const namesIn = (text: string, pattern: RegExp): ReadonlyArray<string> =>
  [...new Set([...text.matchAll(pattern)].flatMap(([, name = ""]) => name))].sort()

describe("the exported metrics", () => {
  it.effect("include all that the alerts and the dashboard use", () =>
    Effect.gen(function*() {
      const series = namesIn(yield* printed, /^(effect_raft_\w+)/gm)
      for (const text of [alerts, dashboard]) {
        const named = namesIn(text, /\b(effect_raft_\w+)/g)
        assert.isAbove(named.length, 10)
        assert.deepStrictEqual(named.filter((name) => !series.includes(name)), [])
      }
    }))

  it.effect("are counters or histograms wherever a query takes their rate", () =>
    Effect.gen(function*() {
      const counters = namesIn(yield* printed, /^# TYPE (effect_raft_\w+) (?:counter|histogram)$/gm)
      const rated = namesIn(
        `${alerts}${dashboard}`,
        /\b(?:i?rate|increase)\((effect_raft_\w+?)(?:_bucket|_sum|_count)?[{[]/g
      )
      assert.isAbove(rated.length, 3)
      assert.deepStrictEqual(rated.filter((name) => !counters.includes(name)), [])
    }))
})

const run = (program: string, args: ReadonlyArray<string>, input = "") => {
  const { error, status, stderr, stdout } = spawnSync(program, args, { encoding: "utf8", input })
  return { exists: error === undefined, status, output: `${stdout}${stderr}` }
}

/** Prometheus and promtool are installed together. */
const isInstalled = run("promtool", ["--version"]).exists && run("prometheus", ["--version"]).exists
const unless = isInstalled ? "" : " (skipped: Debian's package `prometheus` is not installed)"

describe.runIf(isInstalled)(`promtool${unless}`, () => {
  const accepts = (args: ReadonlyArray<string>, input?: string) => {
    const { output, status } = run("promtool", args, input)
    assert.strictEqual(status, 0, output)
  }

  it("accepts the alert rules, and each alert fires in a unit test", () => {
    const tests = join(import.meta.dirname, "alerts.test.yml")
    accepts(["check", "rules", join(docs, "monitoring/alerts.yml")])
    accepts(["test", "rules", tests])
    assert.deepStrictEqual(
      namesIn(readFileSync(tests, "utf8"), /alertname: (\w+)/g),
      namesIn(alerts, /- alert: (\w+)/g)
    )
  })

  it.effect("accepts the exported metrics", () => Effect.map(printed, (text) => accepts(["check", "metrics"], text)))

  it.effect("accepts the dashboard's queries", () =>
    Effect.map(temporaryDirectory, (directory) => {
      const queries = namesIn(dashboard, /"expr": ("(?:[^"\\]|\\.)*")/g)
        .map((query) => query.replaceAll("$__rate_interval", "1m"))
      assert.isAbove(queries.length, 10)
      // JSON is valid YAML.
      const rules = queries.map((query, index) => `{ record: query_${index}, expr: ${query} }`)
      const file = join(directory, "rules.yml")
      writeFileSync(file, `groups: [{ name: dashboard, rules: [${rules.join(", ")}] }]`)
      accepts(["check", "rules", file])
    }))
})

const Alerts = Schema.Struct({
  data: Schema.Struct({
    alerts: Schema.Array(Schema.Struct({
      state: Schema.String,
      labels: Schema.Record(Schema.String, Schema.String)
    }))
  })
})

describe.runIf(isInstalled)(`Prometheus${unless}`, () => {
  it.live("fires an alert when a node is killed, and none before", () =>
    Effect.gen(function*() {
      const cluster = yield* KvCluster.make
      const directory = yield* temporaryDirectory
      const [port = 0] = yield* freePorts(1)
      yield* cluster.startAll({ shell: `export RAFT_electionTimeout=${busyMachine.electionTimeout}` })
      const { id: leader } = yield* cluster.leader

      const targets = JSON.stringify(cluster.nodes.map(({ http }) => http))
      // Prometheus evaluates every 500 ms here, so shorten the alerts' pending periods.
      writeFileSync(join(directory, "alerts.yml"), alerts.replaceAll(/for: \d+[sm]$/gm, "for: 1s"))
      writeFileSync(
        join(directory, "prometheus.yml"),
        `global: { scrape_interval: 500ms, scrape_timeout: 500ms, evaluation_interval: 500ms }
rule_files: [alerts.yml]
scrape_configs: [{ job_name: raft, static_configs: [{ targets: ${targets} }] }]`
      )
      const args = [
        `--config.file=${join(directory, "prometheus.yml")}`,
        `--storage.tsdb.path=${join(directory, "data")}`,
        `--web.listen-address=127.0.0.1:${port}`
      ]
      const prometheus = yield* Child.start("prometheus", args)
      const query = (path: string) =>
        Effect.tryPromise(async () => (await fetch(`http://127.0.0.1:${port}/api/v1/${path}`)).json())
      const firing = Effect.flatMap(query("alerts"), Schema.decodeUnknownEffect(Alerts)).pipe(
        Effect.map(({ data }) => data.alerts.filter(({ state }) => state === "firing").map(({ labels }) => labels))
      )
      const scraped = Effect.map(
        query("query?query=count(effect_raft_has_leader==1)"),
        (found) => JSON.stringify(found)
      )
      yield* prometheus.whileRunning(
        cluster.eventually("Prometheus has scraped three nodes with a leader", scraped, {
          until: (found) => found.includes("\"3\""),
          every: 200
        })
      )
      assert.deepStrictEqual(yield* firing, [])

      yield* cluster.stop(cluster.otherThan(leader).id, "SIGKILL")
      const [alarm] = yield* cluster.eventually("an alert fires", Effect.orDie(firing), {
        until: (all) => all.length > 0,
        every: 200,
        within: "60 seconds"
      })
      assert.deepStrictEqual(alarm, {
        alertname: "RaftMemberIsLost",
        cluster: "kv",
        instance: cluster.nodeOf(leader).http,
        job: "raft",
        node: leader,
        severity: "warning"
      })
    }))
})
