/** How the `effect-raft` executable ends. */
import { assert, it } from "@effect/vitest"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { type AddressInfo, createServer } from "node:net"
import { onTestFinished } from "vitest"
import { programOf, withBusyCompiler } from "../../../test/fixtures/programs.ts"

it("ends on Ctrl-C while V8 compiles in the background", { repeats: 2 }, async () => {
  const server = createServer((socket) => {
    socket.on("error", () => {}).resume()
    child.kill("SIGINT")
    server.close()
  })
  onTestFinished(() => void server.close())
  await once(server.listen(0, "127.0.0.1"), "listening")
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const args = [...withBusyCompiler, programOf("effect-raft"), "wait", "--cluster", "shop", "--nodes", address]
  const child = spawn(process.execPath, args, { stdio: "ignore", timeout: 60_000, killSignal: "SIGKILL" })
  assert.deepStrictEqual(await once(child, "exit"), [130, null])
})
