/** Archives the disk fixtures of a released version: `node test/upgrade/archiveDisks.ts 8e6ccef`. */
import { execFileSync } from "node:child_process"
import { existsSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { basename, join } from "node:path"
import { copyPrograms, pack, unpack } from "../released/Release.ts"

/** Each writer with the files that it imports or runs, and a package that older versions may lack. */
const writers = [
  { needs: "storage", writer: "DiskWriter.ts", files: ["Notes.ts"] },
  { needs: "stores", writer: "WorkWriter.ts", files: ["StoredWork.ts"] },
  { needs: "node", writer: "raftNode/NodeWriter.ts", files: ["raftNode/StoredApp.ts", "raftNode/StoredMain.ts"] }
]

const [release = ""] = process.argv.slice(2)
const target = mkdtempSync(join(tmpdir(), "disks-"))

for (const { files, needs, writer } of writers) {
  if (!existsSync(join(unpack(release), "node_modules/@effect-raft", needs))) continue
  const programs = copyPrograms(release, [writer, ...files].map((name) => join(import.meta.dirname, name)))
  execFileSync(process.execPath, [join(programs, basename(writer)), target], { stdio: "inherit" })
}
pack(`${release}-disks`, target)
rmSync(target, { recursive: true })
