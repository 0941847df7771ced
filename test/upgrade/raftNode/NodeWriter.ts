/**
 * Writes a released version's `RaftNode` data to the folder given as the argument: see `archiveDisks.ts`.
 *
 * `stopped` and `killed` each hold a sole node, and `pods` holds three volumes that were created with `RAFT_PEERS`.
 */
import { spawnSync } from "node:child_process"
import { globSync, mkdirSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { Task } from "./StoredMain.ts"

const [target = ""] = process.argv.slice(2)

const write = (folder: string, task: Task, expected: 0 | "SIGKILL"): string => {
  const cwd = join(target, folder)
  mkdirSync(cwd)
  const { signal, status, stdout } = spawnSync(process.execPath, [join(import.meta.dirname, "StoredMain.ts"), task], {
    cwd,
    encoding: "utf8",
    stdio: ["ignore", "pipe", "inherit"]
  })
  if ((signal ?? status) !== expected) throw new Error(`the task ${task} ended with ${signal ?? status}`)
  for (const socket of globSync("*.sock", { cwd })) rmSync(join(cwd, socket))
  return stdout
}

write("stopped", "write", 0)
write("killed", "writeAndDie", "SIGKILL")
writeFileSync(join(target, "pods", "visited.json"), write("pods", "visitPods", 0))
