import { assert, it } from "@effect/vitest"
import { spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import { join } from "node:path"
import { programOf, withBusyCompiler } from "../../../../test/fixtures/programs.ts"

const program = programOf("signalledServer")
const loop = join(import.meta.dirname, "../fixtures/signalledLoop.ts")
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

it.each([
  ["a runtime stops, and then runs a `finally` that has no `catch`", "shared", "released flushed", [null, "SIGTERM"]],
  ["a node stops in the application's own handler", "plain", "released ", [0, null]]
])("with closed output pipes, %s", async (_, kind, expected, end) => {
  const child = spawn(process.execPath, [loop, kind], {
    stdio: ["pipe", "pipe", "pipe", "pipe"],
    timeout: 60_000,
    killSignal: "SIGKILL"
  })
  let report = ""
  child.stdio[3]?.on("data", (text) => report += text)
  for (const pipe of [child.stdout, child.stderr, child.stdin]) pipe.destroy()
  assert.deepStrictEqual([await once(child, "close"), report], [end, expected])
})

it.each([["a runtime", "shared"], ["a node", "plain"]])(
  "a script with %s ends once its reader has",
  async (_, kind) => {
    const child = spawn(process.execPath, [loop, kind, "prints"], { timeout: 30_000, killSignal: "SIGKILL" })
    let errors = ""
    child.stderr.on("data", (text) => errors += text)
    child.stdout.on("data", (text) => `${text}`.includes("a line") && child.stdout.destroy())
    assert.deepStrictEqual(await once(child, "close"), [1, null])
    assert.include(errors, "EPIPE")
  }
)
