import { assert, it } from "@effect/vitest"
import { spawnSync } from "node:child_process"
import { programOf, withBusyCompiler } from "../../../../test/fixtures/programs.ts"

const program = programOf("signalledServer")
const clean = "responded\nstopped\nstopped\n"

it.each([
  ["drains requests and stops every runtime if it has no handler", [], clean, "SIGTERM"],
  ["is left to a handler that disposes the runtimes", ["disposes"], clean, 0],
  ["is left to a handler that exits", ["exits"], "responded\n", 7],
  ["keeps its default action for a handler that raises it again", ["raises"], "responded\n", "SIGTERM"],
  ["does not wait for an event stream", ["streams"], "stopped\nstopped\n", "SIGTERM"],
  ["delays a second exit too", ["exitsTwice", "delayed"], "stopped\nstopped\n", 7],
  ["does not delay a second exit that reports a failure", ["fails", "delayed"], "", 1],
  ["reaches a handler that exits only as the last listener", ["exitsIfLast", "delayed"], "stopped\nstopped\n", 7],
  ["stops the runtimes before a delayed exit, and keeps the code", ["exits", "delayed"], clean, 7]
])("SIGTERM %s", (_, args, output, end) => {
  const child = spawnSync(process.execPath, [program, ...args], { timeout: 30_000, killSignal: "SIGKILL" })
  assert.deepStrictEqual([`${child.stdout}`, child.status ?? child.signal], [output, end], `${child.stderr}`)
})

it("a delayed exit completes while V8 compiles in the background", { repeats: 2 }, () => {
  const args = [...withBusyCompiler, program, "exits", "delayed"]
  const child = spawnSync(process.execPath, args, { timeout: 30_000, killSignal: "SIGKILL" })
  assert.deepStrictEqual([`${child.stdout}`, child.status ?? child.signal], [clean, 7], `${child.stderr}`)
})
