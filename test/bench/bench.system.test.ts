import { FileStorage } from "@effect-raft/storage"
import { assert, describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { Entries } from "effect-raft"
import { cp, mkdtemp, readFile, rm, writeFile } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import * as Bursts from "./Bursts.ts"
import * as CpuTime from "./CpuTime.ts"
import * as JobBursts from "./JobBursts.ts"
import * as LogCheck from "./LogCheck.ts"
import * as SqlSchema from "./nodes/sqlSchema.ts"
import * as Report from "./Report.ts"
import * as Results from "./Results.ts"
import * as Soak from "./Soak.ts"
import * as SqlCheck from "./SqlCheck.ts"
import { ours, ratios, type Sample } from "./Statistics.ts"
import { published } from "./Tables.ts"
import * as WarmUp from "./WarmUp.ts"

const docs = join(import.meta.dirname, "../../docs")

describe("the performance page", () => {
  const all = (folder = docs) => published.map((table) => Report.read(join(folder, "performance"), table))

  it("matches the recorded results", async () => {
    assert.strictEqual(await readFile(join(docs, "performance.md"), "utf8"), Report.print(all()))
  })

  it("has at least three rounds of each table", () => {
    for (const { rounds, table } of all()) assert.isAtLeast(rounds, 3, table)
  })

  it("names the machine of each table", () => {
    const page = Report.print(all().map((results) => ({ ...results, machine: `the machine of ${results.table}` })))
    for (const { commit, table } of all()) assert.include(page, `at commit ${commit}, on the machine of ${table}. `)
  })

  it("shows the ratios to a floor, and does not list it as a competitor", () => {
    const ratio = { what: "1 client", unit: "writes/s", against: "bare", median: 0.454, low: 0.4, high: 0.5 }
    const page = Report.print([{
      ...Report.read(join(docs, "performance"), "durable"),
      contestants: [{ name: "peer", settings: "" }, { name: "bare", settings: "", isFloor: true }],
      ratios: [{ ...ratio, against: "peer" }, ratio, { ...ratio, unit: "CPU µs", median: 3.31, low: 3, high: 12 }]
    }])

    assert.deepStrictEqual(page.split("\n").filter((line) => /^\*\*|^\|.*(×|against)/.test(line)), [
      "|  | against peer | against bare, the floor |",
      "| 1 client, writes/s | 0.45 × (0.40–0.50) | 0.45 × (0.40–0.50) |",
      "| 1 client, CPU µs |  | 3.3 × (3.0–12) |",
      "**Slower than peer:** 1 client (0.45 ×)."
    ])
    assert.include(page, "effect-raft is ahead above 1 for a rate, and below 1 for a time or a size.")
  })

  it("has every recorded ratio, and those that the README quotes", async () => {
    const cells: ReadonlyArray<string> = Report.print(all()).match(/(?<=\| )[\d.,]+ ×/g) ?? []
    const quoted = (await readFile(join(docs, "../README.md"), "utf8")).match(/[\d.]+ ×/g) ?? []

    assert.lengthOf(cells, all().flatMap(({ ratios }) => ratios).length)
    assert.isNotEmpty(quoted)
    assert.deepStrictEqual(quoted.filter((ratio) => !cells.includes(ratio)), [])
  })

  it("records a measured table with its commit, and keeps the other tables", async ({ onTestFinished }) => {
    const folder = await mkdtemp(join(tmpdir(), "effect-raft-"))
    onTestFinished(() => rm(folder, { recursive: true }))
    await cp(join(docs, "performance"), join(folder, "performance"), { recursive: true })
    const measured = { ...Report.read(join(docs, "performance"), "jobs"), commit: "0123abcd" }
    await writeFile(join(folder, "jobs.json"), JSON.stringify(measured))

    Report.record(folder, folder, published)

    assert.deepStrictEqual(all(folder), all().map((results) => results.table === "jobs" ? measured : results))
    assert.include(await readFile(join(folder, "performance.md"), "utf8"), "`pnpm bench jobs`, at commit 0123abcd,")
  })
})

it("a ratio is computed within a round, so drift between rounds cancels out", () => {
  const row = { what: "16 clients", unit: "writes/s" }
  const sample = (contestant: string, round: number, value: number): Sample => ({ ...row, contestant, round, value })
  const samples = [sample(ours, 1, 30), sample("them", 1, 20), sample(ours, 2, 300), sample("them", 2, 200)]

  assert.deepStrictEqual(ratios(samples), [{ ...row, against: "them", median: 1.5, low: 1.5, high: 1.5 }])
})

it("a run beside another checkout is published without that checkout", () => {
  const alone = Report.read(join(docs, "performance"), "table")
  const name = Results.otherCheckout
  const beside = {
    ...alone,
    command: `${alone.command} --beside ../an old release`,
    contestants: [...alone.contestants, { name, settings: "../an old release" }],
    rows: alone.rows.flatMap((row) => [row, { ...row, contestant: name }]),
    ratios: alone.ratios.flatMap((ratio) => [ratio, { ...ratio, against: name }])
  }

  assert.deepStrictEqual(Results.withoutOtherCheckout(beside), alone)
})

it("rounds that share their subjects alternate between them, and finish a stage before the next", async () => {
  let turn = 0
  const request = () => Promise.resolve(JSON.stringify({ operations: ++turn, seconds: 1 }))
  const plan: Bursts.Plan = {
    warmUps: [],
    stages: [{ work: "update", callers: 1 }, { work: "insert", callers: 1 }],
    bursts: 1,
    length: 1,
    figures: (totals) => totals.map(({ perSecond, work }) => ({ what: work, unit: "turn", value: perSecond }))
  }

  const results = await Bursts.interleave(plan, [{ request, processes: [] }, { request, processes: [] }], 2)

  const turns = results.map((rounds) => rounds.map((figures) => figures.map(({ value }) => value)))
  assert.deepStrictEqual(turns, [[[1, 5], [4, 8]], [[2, 6], [3, 7]]])
})

it("the first calls of each subject are measured before the warm-up, whatever its rate", async () => {
  /** Each burst takes a second longer than the last. */
  const subjectOf = (all: number) => {
    let seconds = 0
    const request = () => Promise.resolve(JSON.stringify({ all, operations: all, seconds: ++seconds }))
    return { request, processes: [] }
  }
  const stage = { work: "write", callers: 1 }
  const plan: Bursts.Plan = {
    cold: stage,
    warmUps: [{ ...stage, calls: 10_000 }],
    stages: [],
    bursts: 0,
    length: 0,
    figures: (totals) =>
      totals.map((each) => ({ what: Bursts.callersOf(each, "client"), unit: "", value: each.perSecond }))
  }

  const results = await Bursts.interleave(plan, [subjectOf(1000), subjectOf(3000)], 1)

  assert.deepStrictEqual(
    results.flat(2),
    [500, 3000].map((value) => ({ what: "1 client's first 3,000", unit: "", value }))
  )
})

it("idle subjects are observed concurrently, before any of them is measured alone", async () => {
  const events: Array<string> = []
  const step = (what: string) => async () => {
    await Promise.resolve(events.push(`start ${what}`))
    events.push(`end ${what}`)
    return [{ what, unit: "", value: 0 }]
  }
  const request = () => Promise.reject(new Error("the plan has no bursts"))
  const subjects = ["a", "b"].map((name) => ({
    request,
    processes: [],
    whileIdle: step(`idle ${name}`),
    afterBursts: step(name)
  }))

  const results = await Bursts.interleave(
    { warmUps: [], stages: [], bursts: 0, length: 0, figures: () => [] },
    subjects,
    1
  )

  assert.deepStrictEqual(events.slice(0, 4), ["start idle a", "start idle b", "end idle a", "end idle b"])
  assert.deepStrictEqual(results.flat(2).map(({ what }) => what), ["idle a", "a", "idle b", "b"])
})

describe("a warm-up", () => {
  /** A window has three bursts, and the limit twenty. */
  const warmUp = async (calls: number, rateOf: (burst: number) => number) => {
    let bursts = 0
    const burst = () => Promise.resolve({ all: 1, operations: rateOf(++bursts), seconds: 1 })
    const isSteady = await WarmUp.run({ calls, steady: { window: 1.5, limit: 10 } }, burst)
    return { isSteady, bursts }
  }

  it("with a constant rate ends after its calls and two windows", async () => {
    assert.deepStrictEqual(await warmUp(1, () => 100), { isSteady: true, bursts: 6 })
    assert.deepStrictEqual(await warmUp(30, () => 100), { isSteady: true, bursts: 30 })
  })

  it("continues while the rate rises, despite one slow burst", async () => {
    const rateOf = (burst: number) => burst === 7 ? 1 : 100 * Math.min(burst, 10)
    assert.deepStrictEqual(await warmUp(1, rateOf), { isSteady: true, bursts: 14 })
  })

  it("ends at its limit if the rate keeps rising", async () => {
    assert.deepStrictEqual(await warmUp(5, (burst) => 2 ** burst), { isSteady: false, bursts: 25 })
  })
})

describe("the work after a burst", () => {
  const busyTime = (cores: ReadonlyArray<number>) =>
    CpuTime.untilIdle(cores.map((share) => ({ length: 50, used: 50 * share })), 200)

  it("excludes heartbeats and pauses, and includes the work after a short pause", async () => {
    assert.strictEqual(await busyTime([0.1, 0, 0.1, 2]), 0)
    assert.strictEqual(await busyTime([2, 1, 0, 0, 1, 0, 0, 0]), 150)
  })

  it("fails if it outlasts the timeout", async () => {
    await expect(busyTime([1, 1, 1, 1, 0, 0, 0])).rejects.toThrow("still busy after 200 ms")
  })
})

describe("a soak test", () => {
  const minutes = (memory: (minute: number) => number) =>
    Array.from({ length: 9 }, (_, minute) => ({
      minute,
      "writes/s": 100,
      cores: 0.3,
      "open files": 20,
      files: 12,
      "memory MiB": memory(minute)
    }))

  it("tolerates early growth, but reports growth in the last third", () => {
    assert.deepStrictEqual(Soak.grown(minutes((minute) => Math.min(150, 100 + 20 * minute))), [])
    assert.strictEqual(Soak.grown(minutes((minute) => 100 + 20 * minute)).length, 1)
  })
})

describe("SQL verification after a run", () => {
  /** Verifies a subject that acknowledges one call, and has stored `writes`. */
  const verify = (work: string, writes: string) => {
    const database = new DatabaseSync(":memory:")
    database.exec([...SqlSchema.sqlite, writes].join(";"))
    const respond = (line: string) =>
      line.startsWith("count ")
        ? database.prepare(`SELECT (${line.replace("count ", "")}) AS operations`).get()
        : { all: 1 }
    const subject = { processes: [], request: (line: string) => Promise.resolve(JSON.stringify(respond(line))) }
    return SqlCheck.after(({ request }) => request(`${work} 1 1`, work), subject).finally(() => database.close())
  }

  it.each(Object.entries({
    inserts: ["INSERT INTO items DEFAULT VALUES"],
    transfers: [
      "UPDATE accounts SET balance = balance + 1, credits = credits + 1 WHERE id = 1",
      "UPDATE accounts SET balance = balance - 1 WHERE id = 2"
    ],
    orders: [
      "INSERT INTO orders (account, total) VALUES (1, 203)",
      "UPDATE products SET sold = sold + 1 WHERE id IN (1, 2)",
      "INSERT INTO lines (parent, product) VALUES (1, 1), (1, 2)"
    ]
  }))("fails for %s that are incomplete or doubled", async (work, writes) => {
    await verify(work, writes.join(";"))
    await expect(verify(work, writes.slice(0, -1).join(";"))).rejects.toThrow("acknowledged")
    await expect(verify(work, [...writes, ...writes].join(";"))).rejects.toThrow("acknowledged")
  })
})

describe("a burst of jobs", () => {
  const offers = [[1, 0, 1000], [2, 1000, 2000]] as const
  const starts = [[2, 5000], [1, 1500]] as const

  it("lasts from the first offer to the last start, and a backlog from its commit", () => {
    assert.include(JobBursts.loadOf("stream", 1, offers, starts), { operations: 2, seconds: 0.005 })
    assert.include(JobBursts.loadOf("backlog", 1, offers, starts), { operations: 2, seconds: 0.004 })
  })

  it("times each start from its own commit or offer", () => {
    assert.include(JobBursts.loadOf("commit-to-start", 1, offers, starts), { p50: 500, p99: 3000 })
    assert.include(JobBursts.loadOf("offer-to-start", 1, offers, starts), { p50: 1500, p99: 4000 })
    assert.include(JobBursts.loadOf("commit-to-start", 1, [[1, 0, 1000]], [[1, 900]]), { p50: 0 })
  })

  it("fails if a job is lost or repeated", () => {
    for (const wrong of [[starts[0]], [starts[0], starts[0]], [...starts, starts[0]]]) {
      assert.throws(() => JobBursts.loadOf("stream", 1, offers, wrong), /2 jobs were offered/)
    }
  })
})

describe("log verification after a run", () => {
  /** Creates logs with the given entry counts and payload bytes. */
  const logs = (payloads: ReadonlyArray<readonly [count: number, byte: number]>) =>
    Effect.acquireRelease(
      Effect.promise(() => mkdtemp(join(tmpdir(), "bench-"))),
      (folder) => Effect.promise(() => rm(folder, { recursive: true, force: true }))
    ).pipe(
      Effect.flatMap((folder) =>
        Effect.forEach(payloads, ([count, byte], i) =>
          Effect.scoped(Effect.gen(function*() {
            const directory = join(folder, String(i))
            const storage = yield* FileStorage.make({ directory })
            yield* storage.open({ cluster: "bench", node: `n${i + 1}`, incarnation: 1 })
            const entries = Entries.commands(1, 1, Array.from({ length: count }, () => Uint8Array.of(byte)))
            const hardState = { term: 1, votedFor: undefined }
            yield* storage.write([{ hardState, entries, truncateAfter: undefined, boundary: undefined }])
            return directory
          })))
      )
    )

  const verify = (directories: ReadonlyArray<string>, acknowledged: number) =>
    Effect.tryPromise(() => LogCheck.verify(directories, "bench", acknowledged))

  it.effect("passes only if a quorum has every acknowledged entry", () =>
    Effect.gen(function*() {
      const directories = yield* logs([[10_000, 1], [10_000, 1], [5000, 1]])

      yield* verify(directories, 10_000)
      assert.isTrue((yield* Effect.exit(verify(directories, 10_001)))._tag === "Failure")
    }))

  it.effect("fails if the logs differ", () =>
    Effect.gen(function*() {
      const directories = yield* logs([[10_000, 1], [10_000, 1], [10_000, 2]])

      assert.isTrue((yield* Effect.exit(verify(directories, 10_000)))._tag === "Failure")
    }))
})
