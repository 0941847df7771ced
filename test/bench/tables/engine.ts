/** The protocol alone: three nodes in one thread, without a disk or a network. */
import { join } from "node:path"
import * as Peers from "../Peers.ts"
import { type Command, line, node } from "../Program.ts"
import { ours } from "../Statistics.ts"
import type { Measured, Options, Subject, Table } from "../Table.ts"

const program = join(import.meta.dirname, "../nodes/engine.ts")
const batches = [1, 64, 1024]

const lengthOf = ({ isQuick }: Options): number => isQuick ? 500 : 1500

const measure = async (options: Options, command: (args: ReadonlyArray<string>) => Command): Promise<Measured> => {
  const length = lengthOf(options)
  const measured: Array<Measured[number]> = []
  for (const perRound of batches) {
    const output = await line(command([String(perRound), String(length)]), 20_000 + 20 * length)
    const { perSecond }: { readonly perSecond: number } = JSON.parse(output)
    measured.push({ what: `${perRound} per round`, unit: "proposals/s", value: perSecond })
  }
  return measured
}

const peer = (name: string, title: string, settings: string): Subject => ({
  name: title,
  settings,
  prepare: () => Peers.build(name),
  measure: (options) => measure(options, (args) => ({ program: Peers.programOf(name), args }))
})

const noraft = "noraft (Rust)"
const yggr = "yggr-core (Rust)"
const raftIo = "raft-io (Rust)"
const etcd = "etcd raft (Go)"

export const engine: Table = {
  name: "engine",
  title: "Engine throughput without I/O",
  conditions: (options) =>
    `Three nodes in one thread, no I/O, 16 B commands. A round proposes a batch on the leader and delivers messages until `
    + `none are left; writes are instantly durable. Measured for ${
      lengthOf(options)
    } ms of CPU time, after a warm-up of half that.`,
  rounds: { full: 5, quick: 2 },
  contestants: [
    {
      name: ours,
      settings: "`Engine.stepAll` as the driver calls it, invariants on, one batched proposal per round",
      measure: (options) => measure(options, (args) => node(program, args))
    },
    peer("noraft", noraft, "0.7, formerly raftbare; no payloads and no limits"),
    peer("raft-io", raftIo, "1.0, in-memory log, up to 1024 entries per message"),
    peer("yggr-core", yggr, "0.1, one batch of proposals per round"),
    peer(
      "etcd-raft",
      etcd,
      "3.7, `RawNode` with `MemoryStorage`, one proposal message per round, no message splitting"
    )
  ]
}
