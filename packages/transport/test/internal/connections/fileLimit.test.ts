import { assert, it } from "@effect/vitest"
import { maxClientsOf } from "../../../src/internal/connections/fileLimit.ts"
import { defaults } from "../../../src/TcpOptions.ts"

it("clients leave a quarter of the process's files free", () => {
  const limits = [256, 1024, 4096, 65_536, Number.POSITIVE_INFINITY]
  assert.deepStrictEqual(limits.map((files) => maxClientsOf(defaults, files)), [32, 512, 2816, 12_288, 12_288])
  assert.strictEqual(maxClientsOf({ ...defaults, maxClients: 0 }, 1024), 0)
})
