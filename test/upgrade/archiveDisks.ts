/** Archives the disk fixtures of a released version: `node test/upgrade/archiveDisks.ts 8e6ccef`. */
import { execFileSync } from "node:child_process"
import { existsSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { copyPrograms, pack, unpack } from "../released/Release.ts"

const [release = ""] = process.argv.slice(2)
const sources = ["Notes.ts", "DiskWriter.ts", "StoredWork.ts", "WorkWriter.ts"]
const programs = copyPrograms(release, sources.map((name) => join(import.meta.dirname, name)))
const target = mkdtempSync(join(tmpdir(), "disks-"))

// The first versions had no stores.
const hasStores = existsSync(join(unpack(release), "node_modules/@effect-raft/stores"))
for (const writer of ["DiskWriter.ts", ...hasStores ? ["WorkWriter.ts"] : []]) {
  execFileSync(process.execPath, [join(programs, writer), target], { stdio: "inherit" })
}
pack(`${release}-disks`, target)
rmSync(target, { recursive: true })
