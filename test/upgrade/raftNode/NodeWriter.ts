/**
 * Writes a released version's `RaftNode` data to the folder given as the argument: see `archiveDisks.ts`.
 *
 * `stopped` and `killed` each hold a sole node, and `pods` holds three volumes that were created with `RAFT_PEERS`.
 */
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { runWriter } from "./runWriter.ts"
import type { Task } from "./StoredMain.ts"

const [target = ""] = process.argv.slice(2)

const write = (folder: string, task: Task, expected: 0 | "SIGKILL"): string =>
  runWriter(join(target, folder), ["StoredMain.ts", task], expected)

write("stopped", "write", 0)
write("killed", "writeAndDie", "SIGKILL")
writeFileSync(join(target, "pods", "visited.json"), write("pods", "visitPods", 0))
