/**
 * Writes that count once a majority has them on disk: three processes, loopback TCP, clients inside the leader.
 */
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import * as Bursts from "../Bursts.ts"
import * as Cluster from "../Cluster.ts"
import * as Contents from "../Contents.ts"
import { type Goal, ours } from "../Figures.ts"
import type { Load } from "../nodes/Load.ts"
import * as Peers from "../Peers.ts"
import { line, node } from "../Program.ts"
import type { Contestant, Measured, Options, Table } from "../Table.ts"

const diskProgram = join(import.meta.dirname, "../nodes/disk.ts")

const plan = ({ flags, isQuick }: Options): Bursts.Plan => ({
  warmUps: [
    { work: "write", callers: 256, seconds: isQuick ? 1 : 4 },
    { work: "write", callers: 16, seconds: isQuick ? 1 : 2 },
    { work: "write", callers: 1, seconds: isQuick ? 3 : 20 }
  ],
  stages: (flags["clients"] ?? "").split(",").map((callers) => ({ work: "write", callers: Number(callers) })),
  turns: isQuick ? 2 : 8,
  length: 400,
  figures: (totals) =>
    totals.flatMap(({ callers, p50, p99, perSecond, processor }) => {
      const what = Bursts.counted(callers, "client")
      return [
        { what, unit: "writes/s", value: perSecond },
        { what, unit: "processor µs", value: processor },
        { what, unit: "p50 µs", value: p50 },
        { what, unit: "p99 µs", value: p99 }
      ]
    })
})

const peer = (name: string, title: string, settings: string): Contestant => ({
  name: title,
  settings,
  prepare: () => Peers.build(name),
  enter: ({ flags }, body) =>
    Cluster.enter((place) => ({ program: Peers.programOf(name), args: [...place, flags["bytes"] ?? ""] }), body)
})

/** Afterwards the disks must have all that was acknowledged. */
const enterOurs: Bursts.Enter = ({ flags, nodes }, body) =>
  Cluster.enter(
    (place) => node(join(nodes, "durable.ts"), [...place, flags["bytes"] ?? ""]),
    async (entrant, cluster) => {
      let acknowledged = 0
      const ask = async (order: string, work: string) => {
        const said = await entrant.ask(order, work)
        const { all }: Load = JSON.parse(said)
        acknowledged += all
        return said
      }
      const result = await body({ ...entrant, ask })
      await cluster.stopAll()
      await Contents.verify(cluster.directories, "bench", acknowledged)
      return result
    }
  )

/** What nobody here can do without. */
const measureDisk = async (): Promise<Measured> => {
  const directory = mkdtempSync(join(tmpdir(), "effect-raft-bench-"))
  try {
    const said = await line(node(diskProgram, [directory, "300"]), 30_000)
    const { growing, zeroed }: { readonly growing: number; readonly zeroed: number } = JSON.parse(said)
    return [
      { what: "a data sync of a growing file", unit: "p50 µs", value: growing },
      { what: "a data sync of a zeroed file", unit: "p50 µs", value: zeroed }
    ]
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}

const canonical = "canonical raft (C)"
const hashicorp = "hashicorp/raft (Go)"

const goals: ReadonlyArray<Goal> = [
  { what: "1 client", unit: "p50 µs", against: canonical, must: 1.25, aim: 1 },
  { what: "1 client", unit: "p50 µs", against: hashicorp, must: 0.4, aim: 0.3 },
  { what: "16 clients", unit: "writes/s", against: canonical, must: 1, aim: 1.5 },
  { what: "16 clients", unit: "writes/s", against: hashicorp, must: 5, aim: 8 },
  { what: "256 clients", unit: "writes/s", against: canonical, must: 3, aim: 6 },
  { what: "256 clients", unit: "writes/s", against: hashicorp, must: 6, aim: 15 },
  { what: "1024 clients", unit: "writes/s", against: canonical, must: 4, aim: 10 },
  { what: "1024 clients", unit: "writes/s", against: hashicorp, must: 10, aim: 30 }
]

export const durable: Table = {
  name: "durable",
  title: "Durable writes",
  conditions: (options) =>
    `Three processes on loopback TCP, ${options.flags["bytes"]} B commands, data synced by a majority before a write `
    + `counts. Each client is inside the leader's process and sends its next command when the last one is answered. `
    + `${Bursts.describe(plan(options))} After each round our directories are opened again and compared.`,
  rounds: { full: 3, quick: 1 },
  flags: { bytes: "16", clients: "1,16,256,1024" },
  plan,
  goals,
  contestants: [
    {
      name: ours,
      settings: "a typed service through `Replicated`, `FileStorage`, `TcpTransport`; all defaults, invariants on",
      enter: enterOurs
    },
    peer(
      "canonical-raft",
      canonical,
      "`raft_uv`, direct I/O, its own TCP, pre-vote; a snapshot each 50,000 entries, 10,000 kept"
    ),
    peer(
      "hashicorp-raft",
      hashicorp,
      "1.7, `raft-boltdb` synced, without its list of free pages, its own TCP, batched applying, 1024 entries a message, a cache of 16,384 entries; "
        + "a snapshot each 50,000 entries, 10,000 kept"
    ),
    { name: "the disk alone", settings: "128 B are added and synced, one after the other", measure: measureDisk }
  ]
}
