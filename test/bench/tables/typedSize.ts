/** The operations whose cost can grow with the number of records in a typed state. */
import { Effect } from "effect"
import { cpSync, mkdtempSync, renameSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { freePorts } from "../../fixtures/freePorts.ts"
import * as Checkout from "../Checkout.ts"
import type { Cost } from "../nodes/typedSize.ts"
import * as Peers from "../Peers.ts"
import * as Program from "../Program.ts"
import * as Readiness from "../Readiness.ts"
import { ours } from "../Statistics.ts"
import type { Measured, Options, Subject, Table } from "../Table.ts"

/** The time limit of each step, in milliseconds. */
const timeout = 600_000

const sizesOf = ({ flags: { records = "" }, isQuick }: Options): ReadonlyArray<number> => {
  const sizes = records.split(",").map(Number)
  if (!sizes.every((size) => Number.isInteger(size) && size > 0)) {
    throw new Error(`--records must list positive integers, but is ${records}`)
  }
  return isQuick ? [Math.ceil(Math.min(...sizes) / 10)] : sizes
}

const atEachSize =
  (measure: (records: number, options: Options) => Promise<Measured>) =>
  async (options: Options): Promise<Measured> => {
    const all: Array<Measured[number]> = []
    for (const records of sizesOf(options)) {
      for (const figure of await measure(records, options)) {
        all.push({ ...figure, what: `${records.toLocaleString("en-US")} records: ${figure.what}` })
      }
    }
    return all
  }

type Run = (operation: string, times?: number) => Promise<Cost>

/** Runs a node during `body`, which receives the cost of the start. Fails unless the node starts with `records`. */
const withNode = <A>(
  command: Program.Command,
  records: number,
  { isProfiled }: Options,
  body: (start: Cost, run: Run) => Promise<A>
) =>
  Program.use(command, timeout, ({ first, request }) => {
    const start: Cost = JSON.parse(first)
    if (start.records !== records) throw new Error(`the node started with ${start.records} of ${records} records`)
    return body(start, async (operation, times = 1) => {
      const cost: Cost = JSON.parse(await request(`${operation} ${times}${isProfiled ? " profile" : ""}`))
      if (isProfiled && cost.hottest !== undefined) console.error([operation, ...cost.hottest].join("\n"))
      return cost
    })
  })

const stallOf = (what: string, { stall }: Cost) => ({ what, unit: "longest stall in ms", value: stall })

const figuresOf = (what: string, cost: Cost): Measured => [
  { what, unit: "s", value: cost.seconds },
  { what, unit: "CPU s", value: cost.cpuSeconds },
  stallOf(what, cost)
]

const measureCommand = async (what: string, run: Run, { isQuick }: Options): Promise<Measured> => {
  const commands = isQuick ? 2000 : 20_000
  await run("credit", commands / 2)
  const cost = await run("credit", commands)
  return [{ what, unit: "CPU ms", value: 1000 * cost.cpuSeconds / commands }, stallOf(what, cost)]
}

interface Place {
  /** Contains the data directory of each node, which is named by its ID. */
  readonly folder: string
  readonly sparePort: number
}

const measureNodes = async (
  commandOf: (id: string, container?: string) => Program.Command,
  { sparePort }: Place,
  records: number,
  options: Options
): Promise<Measured> => {
  const figures: Array<Measured[number]> = []
  let peak = 0
  const add = (what: string, unit: string, value: number) => figures.push({ what, unit, value })
  const record = (what: string, cost: Cost) => {
    figures.push(...figuresOf(what, cost))
    peak = Math.max(peak, cost.peakMiB)
  }
  await withNode(commandOf("1"), 0, options, async (_, run) => {
    await run("fill")
    figures.push(...await measureCommand("command", run, options))
    record("clean stop", await run("stop"))
  })
  await withNode(commandOf("1"), records, options, async (start, run) => {
    record("restart from the log", start)
    add("heap after a collection", "MiB", (await run("settle")).heapMiB)
    record("snapshot", await run("snapshot"))
    await run("stop")
  })
  await withNode(commandOf("1"), records, options, async (start, run) => {
    record("restart from a snapshot", start)
    const added = Readiness.untilListening(sparePort).then(() => run("add"))
    const joined = withNode(commandOf("2"), records, options, (cost) => added.then(() => record("new member", cost)))
    await Promise.all([added, joined])
  })
  add("peak RSS", "MiB", peak)
  return figures
}

const measureIndexes: typeof measureNodes = async (commandOf, _, records, options) => {
  const command = await withNode(commandOf("1"), 0, options, async (_, run) => {
    await run("fill")
    const figures = await measureCommand("command that changes an index key", run, options)
    await run("snapshot")
    await run("stop")
    return figures
  })
  return withNode(commandOf("1"), records, options, async (start, run) => {
    await run("settle")
    const exported = figuresOf("export", await run("export"))
    await run("settle")
    const half = stallOf("half expire together", await run("expireHalf"))
    await run("fill")
    await run("settle")
    const all = stallOf("all expire together", await run("expireAll"))
    return [...command, ...figuresOf("restart from a snapshot", start), ...exported, half, all]
  })
}

const measureSteps: typeof measureNodes = async (commandOf, _, records, options) => {
  await withNode(commandOf("1"), 0, options, async (_, run) => {
    for (const operation of ["fill", "snapshot", "stop"]) await run(operation)
  })
  const restart = (what: string, container?: string) =>
    withNode(commandOf("1", container), records, options, async (start, run) => {
      await run("stop")
      return [...figuresOf(what, start), { what, unit: "peak RSS in MiB", value: start.peakMiB }]
    })
  return [...await restart("restart from a snapshot"), ...await restart("restart with three steps", "migrated")]
}

/**
 * A snapshot falls due only at a multiple of `snapshotEntries`. The directory is copied shortly before each multiple,
 * so the last copy has the longest log that a restart can meet.
 */
const measureLongestRestart: typeof measureNodes = async (commandOf, { folder }, records, options) => {
  const directory = join(folder, "1")
  const copy = join(folder, "copy")
  await withNode(commandOf("1"), 0, options, async (_, run) => {
    await run("fill")
    const { snapshot } = await run("snapshot")
    for (;;) {
      await run("approach")
      if ((await run("settle")).snapshot !== snapshot) break
      rmSync(copy, { recursive: true, force: true })
      cpSync(directory, copy, { recursive: true })
      await run("cross")
    }
    await run("stop")
  })
  rmSync(directory, { recursive: true })
  renameSync(copy, directory)
  return withNode(commandOf("1"), records, options, async (start) => figuresOf("longest restart", start))
}

/** Runs each measurement on an empty folder. */
const inTurn =
  (...measures: ReadonlyArray<typeof measureNodes>): typeof measureNodes => async (commandOf, place, ...rest) => {
    const figures: Array<Measured[number]> = []
    for (const measure of measures) {
      rmSync(join(place.folder, "1"), { recursive: true, force: true })
      figures.push(...await measure(commandOf, place, ...rest))
    }
    return figures
  }

const subjectOf = (name: string, container: string, state: string, measure: typeof measureNodes): Subject => ({
  name,
  settings: `${state} in a typed service on \`RaftNode\`, all defaults`,
  // Older releases have no steps.
  ...measure !== measureSteps && { runsBeside: true },
  measure: atEachSize(async (records, options) => {
    const ports = await Effect.runPromise(freePorts(2))
    const [script, folder] = [join(options.nodes, "typedSize.ts"), mkdtempSync(join(tmpdir(), "effect-raft-bench-"))]
    const commandOf = (id: string, chosen = container) => {
      const args = [id, join(folder, id), ports.join(), chosen, String(records), Checkout.cliOf(options.nodes)]
      return Program.node(script, args, ["--expose-gc"])
    }
    try {
      return await measure(commandOf, { folder, sparePort: ports[1] ?? 0 }, records, options)
    } finally {
      rmSync(folder, { recursive: true, force: true })
    }
  })
})

const floor: Subject = {
  name: "JSON",
  settings: "the floor: one `JSON.stringify` of an array of the records, or `JSON.parse` and `HashMap.fromIterable`",
  measure: atEachSize(async (records, { nodes }) => {
    const command = Program.node(join(nodes, "typedSizeFloor.ts"), [String(records)], ["--expose-gc"])
    const { read, write }: Record<"read" | "write", number> = JSON.parse(await Program.line(command, timeout))
    return Object.entries({ "clean stop": write, snapshot: write, "restart from a snapshot": read, "new member": read })
      .map(([what, value]) => ({ what, unit: "CPU s", value }))
  })
}

const memdbOf = (name: string, kind: "plain" | "indexed", table: string): Subject => ({
  name,
  settings: `go-memdb 1.3 (Go) inserts lines of JSON into ${table}, in one transaction, without Raft or a disk`,
  prepare: () => Peers.build("hashicorp-raft"),
  measure: atEachSize(async (records) => {
    const command = { program: Peers.programOf("hashicorp-raft"), args: ["restore", String(records), kind] }
    const cost: Pick<Cost, "cpuSeconds" | "records" | "seconds"> = JSON.parse(await Program.line(command, timeout))
    if (cost.records !== records) throw new Error(`go-memdb restored ${cost.records} of ${records} records`)
    const what = "restart from a snapshot"
    return [{ what, unit: "s", value: cost.seconds }, { what, unit: "CPU s", value: cost.cpuSeconds }]
  })
})

export const typedSize: Table = {
  name: "typed-size",
  title: "Operations on a large typed state",
  conditions: () =>
    "A sole node holds records of four fields and about 100 bytes of JSON. Each command changes a random record, with 64 "
    + "callers in the node's process. The clean stop directly follows the last command, and saves a checkpoint. A restart "
    + "and a new member are measured in their own process, from its start to its first query. A stall is the main "
    + "thread's CPU time between two timers that are 10 ms apart, and includes garbage collection. With indexes, a "
    + "command changes the record's key in one of the two, and a single command removes all expired records. An "
    + "export is a whole run of `effect-raft export`, with the CPU time and the stall of the node. It includes the "
    + "handwritten indexes, because they are part of the state. The longest restart follows a kill just before the "
    + "next snapshot falls due, and replays all commands since the last one.",
  rounds: { full: 3, quick: 1 },
  isBundled: true,
  flags: { records: "100000,1000000" },
  contestants: [
    subjectOf(ours, "HashMap", "a `HashMap`", measureNodes),
    subjectOf("with SortedMap", "SortedMap", "a `SortedMap`", measureNodes),
    subjectOf("Table indexes", "Table", "a `Table` with two indexes", inTurn(measureIndexes, measureLongestRestart)),
    subjectOf("handwritten indexes", "handwritten", "a `HashMap` and two stored `SortedMap` indexes", measureIndexes),
    subjectOf("migration", "Table", "steps that rename, compute and remove a field of that `Table`", measureSteps),
    memdbOf("go-memdb", "plain", "a table"),
    memdbOf("go-memdb indexes", "indexed", "a table with the same two indexes"),
    floor
  ]
}
