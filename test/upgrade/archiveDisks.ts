/** Archives the disk fixtures of a released version: `node test/upgrade/archiveDisks.ts 8e6ccef`. */
import { execFileSync } from "node:child_process"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { basename, join } from "node:path"
import { copyPrograms, pack, releases, releasesSince } from "../released/Release.ts"

const inRaftNode = (...names: ReadonlyArray<string>) =>
  [...names, "nodeLayer.ts", "pastClock.ts", "printResult.ts", "runWriter.ts"].map((name) => `raftNode/${name}`)

/** Each writer with the files that it imports or runs, and the first and the last version on which it runs. */
const writers = [
  { since: "0.1.0", writer: "DiskWriter.ts", files: ["Notes.ts"] },
  { since: "0.3.0", writer: "WorkWriter.ts", files: ["StoredWork.ts"] },
  { since: "0.6.0", writer: "raftNode/NodeWriter.ts", files: inRaftNode("StoredApp.ts", "StoredMain.ts") },
  { since: "0.7.0", writer: "raftNode/CrashWriter.ts", files: inRaftNode("CrashingWork.ts") },
  { since: "0.8.0", writer: "raftNode/TableWriter.ts", files: inRaftNode("StoredTables.ts") },
  { since: "0.9.0", writer: "raftNode/DateWriter.ts", files: inRaftNode("StoredDates.ts") },
  { since: "0.10.0", writer: "raftNode/MigrationWriter.ts", files: inRaftNode("StoredMigrations.ts") },
  { since: "0.10.0", writer: "raftNode/PodWriter.ts", files: inRaftNode("StoredPods.ts") },
  { since: "0.11.0", writer: "raftNode/MachineWriter.ts", files: inRaftNode("StoredMachine.ts") },
  { since: "0.12.0", writer: "raftNode/SavingsWriter.ts", files: inRaftNode("StoredSavings.ts", "Savings.ts") },
  { since: "0.13.0", writer: "raftNode/OutboxWriter.ts", files: inRaftNode("StoredOutbox.ts") },
  {
    since: "0.13.0",
    last: "0.13.0",
    writer: "raftNode/LedgerWriter.ts",
    files: inRaftNode("StoredLedger.ts", "Ledger.ts")
  },
  { since: "0.14.0", writer: "raftNode/LeaseWriter.ts", files: inRaftNode("StoredLeases.ts") }
]

const release = releases.find((each) => each === process.argv[2])
if (release === undefined) throw new Error(`Name one of the releases: ${releases.join(", ")}`)
const target = mkdtempSync(join(tmpdir(), "disks-"))

for (const { files, last, since, writer } of writers) {
  if (!releasesSince(since).includes(release)) continue
  if (last !== undefined && releasesSince(last).indexOf(release) > 0) continue
  const programs = copyPrograms(release, [writer, ...files].map((name) => join(import.meta.dirname, name)))
  execFileSync(process.execPath, [join(programs, basename(writer)), target], { stdio: "inherit" })
}
pack(`${release}-disks`, target)
rmSync(target, { recursive: true })
