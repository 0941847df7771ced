import { assert, it } from "@effect/vitest"
import { execFileSync } from "node:child_process"

const program = `
  import { setTimeout } from "node:timers/promises"
  import { GCProfiler } from "node:v8"
  import { runInNewContext } from "node:vm"
  import { collectIfDue } from ${JSON.stringify(new URL("../../../src/internal/disk/deadBuffers.ts", import.meta.url))}
  const profiler = new GCProfiler()
  profiler.start()
  for (let offset = 0; offset < 2 ** 27; offset += Buffer.alloc(2 ** 20).length) {
    collectIfDue(offset)
    await setTimeout(1)
  }
  const minor = profiler.stop().statistics.filter(({ gcType }) => /Scavenge|Minor/.test(gcType))
  process.stdout.write([minor.length >= 12, typeof gc, runInNewContext("typeof gc")].join())`

it.each([
  { flags: [], gc: "undefined" },
  { flags: ["--expose-gc"], gc: "function" }
])("a large stream causes minor collections, and gc stays $gc", ({ flags, gc }) => {
  const output = execFileSync(process.execPath, [...flags, "--input-type=module", "--eval", program])
  assert.strictEqual(String(output), `true,${gc},${gc}`)
})
