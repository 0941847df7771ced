/** Writes fsynced by a quorum: three processes on loopback TCP, with clients in the leader's process. */
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import * as Bursts from "../Bursts.ts"
import * as LogCheck from "../LogCheck.ts"
import type { Load } from "../nodes/Load.ts"
import * as Peers from "../Peers.ts"
import { line, node } from "../Program.ts"
import * as Relay from "../Relay.ts"
import { ours } from "../Statistics.ts"
import type { Measured, Options, Subject, Table } from "../Table.ts"
import * as WarmUp from "../WarmUp.ts"

const diskProgram = join(import.meta.dirname, "../nodes/disk.ts")

const plan = ({ flags, isQuick }: Options): Bursts.Plan => ({
  cold: isQuick ? undefined : { work: "write", callers: 1 },
  warmUps: [
    { work: "write", callers: 256, seconds: isQuick ? 1 : 4 },
    { work: "write", callers: 16, seconds: isQuick ? 1 : 2 },
    { work: "write", callers: 1, ...WarmUp.ofOneCaller(isQuick) },
    // The first subjects have been idle meanwhile, and V8 may have shrunk their heaps.
    { work: "write", callers: 256, seconds: isQuick ? 0 : 2 }
  ],
  stages: (flags["clients"] ?? "").split(",").map((callers) => ({ work: "write", callers: Number(callers) })),
  bursts: isQuick ? 2 : Bursts.perResult,
  length: 400,
  figures: (totals) =>
    totals.flatMap((total) => {
      const { cpuTime, p50, p99, perSecond } = total
      const what = Bursts.callersOf(total, "client")
      return [
        { what, unit: "writes/s", value: perSecond },
        { what, unit: "CPU µs", value: cpuTime },
        { what, unit: "p50 µs", value: p50 },
        { what, unit: "p99 µs", value: p99 }
      ]
    })
})

const peer = (roundTrip: number, name: string, title: string, settings: string): Subject => ({
  name: title,
  settings,
  prepare: () => Peers.build(name),
  enter: ({ flags }, body) =>
    Relay.enterWith(roundTrip)(
      (nodeArgs) => ({ program: Peers.programOf(name), args: [...nodeArgs, flags["bytes"] ?? ""] }),
      (subject) => body({ ...subject, isCompiled: true })
    )
})

/** Afterwards, verifies that the disks contain every acknowledged write. */
const enterOurs = (roundTrip: number): Bursts.Enter => ({ flags, nodes }, body) =>
  Relay.enterWith(roundTrip)(
    (nodeArgs) => node(join(nodes, "durable.ts"), [...nodeArgs, flags["bytes"] ?? ""]),
    async (subject, cluster) => {
      let acknowledged = 0
      const request = async (line: string, work: string) => {
        const output = await subject.request(line, work)
        const { all }: Load = JSON.parse(output)
        acknowledged += all
        return output
      }
      const result = await body({ ...subject, request })
      await cluster.stopAll()
      await LogCheck.verify(cluster.directories.map((each) => join(each, "raft")), "bench", acknowledged)
      return result
    }
  )

export const floor = (roundTrip: number): Subject => ({
  name: "bare Node.js",
  settings: "the floor: three processes that only send the commands, write them to a zero-filled file with `O_DSYNC` "
    + "and acknowledge them; the same callers as effect-raft's",
  isFloor: true,
  enter: ({ flags, nodes }, body) =>
    Relay.enterWith(roundTrip)(
      (nodeArgs) => node(join(nodes, "durableFloor.ts"), [...nodeArgs, flags["bytes"] ?? ""]),
      body
    )
})

/** Measures raw fsync latency, the lower bound for every subject. */
const measureDisk = async (): Promise<Measured> => {
  const directory = mkdtempSync(join(tmpdir(), "effect-raft-bench-"))
  try {
    const output = await line(node(diskProgram, [directory, "300"]), 30_000)
    const { growing, zeroed }: { readonly growing: number; readonly zeroed: number } = JSON.parse(output)
    return [
      { what: "fsync of a growing file", unit: "p50 µs", value: growing },
      { what: "fsync of a zero-filled file", unit: "p50 µs", value: zeroed }
    ]
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}

const canonical = "canonical raft (C)"
const hashicorp = "hashicorp/raft (Go)"

/** `roundTrip` is the delay between the nodes. See `Relay.use`. */
export const raftLibraries = (roundTrip: number): ReadonlyArray<Subject> => [
  {
    name: ours,
    settings: "a typed service on `RaftNode`; all defaults, invariants on",
    enter: enterOurs(roundTrip)
  },
  peer(
    roundTrip,
    "canonical-raft",
    canonical,
    "`raft_uv`, direct I/O, its own TCP transport, pre-vote; a snapshot every 50,000 entries, 10,000 retained"
  ),
  peer(
    roundTrip,
    "hashicorp-raft",
    hashicorp,
    "1.8, `raft-boltdb` with fsync and without freelist sync, its own TCP transport, batched apply, 1024 entries per message, a log cache of 16,384 entries; "
      + "a snapshot every 50,000 entries, 10,000 retained"
  )
]

export const durable: Table = {
  name: "durable",
  title: "Durable writes",
  conditions: (options) =>
    `Three processes on loopback TCP. Commands are ${options.flags["bytes"]} B and fsynced by a quorum. `
    + `The clients run in the leader's process, each with one command in flight. `
    + `${Bursts.describe(plan(options))} After each round, effect-raft's logs are reopened and compared.`,
  rounds: { full: 3, quick: 1 },
  flags: { bytes: "16", clients: "1,16,256,1024" },
  plan,
  contestants: [
    ...raftLibraries(0),
    floor(0),
    { name: "raw disk", settings: "sequential 128 B appends, each fsynced", measure: measureDisk }
  ]
}
