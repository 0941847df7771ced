import { afterEach, assert, it, vi } from "vitest"
import { argumentsOf } from "../../../src/internal/workers/workerCommand.ts"

afterEach(() => void vi.restoreAllMocks().unstubAllEnvs())

it.each([
  [512, "", "128"],
  [512, "--max-old-space-size=300", "300"],
  [512, "--max-heap-size=300", undefined],
  [1024, "", undefined]
])("in a container of %i MB with the options '%s', a worker's heap limit is %s", (megabytes, options, limit) => {
  vi.spyOn(process, "constrainedMemory").mockReturnValue(megabytes * 2 ** 20)
  vi.stubEnv("NODE_OPTIONS", options)
  const flag = argumentsOf({ file: "app.db", writes: true }).findLast((each) => each.startsWith("--max-old-space-size"))
  assert.strictEqual(flag?.split("=")[1], limit)
})
