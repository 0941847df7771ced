/** Builds the site in a copy of the project, because the build writes into `docs`, which other tests read. */
import { assert, beforeAll, it } from "@effect/vitest"
import { execFile } from "node:child_process"
import { cpSync, existsSync, globSync, symlinkSync } from "node:fs"
import { join } from "node:path"
import { inject } from "vitest"
import { ifComplete } from "../../test/fixtures/completeRun.ts"
import { copyWorkingTree } from "../../test/fixtures/workingTree.ts"

const root = join(import.meta.dirname, "../..")

const env = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^(VITEST|NODE_ENV|NODE_OPTIONS|npm_)/.test(name))
)

/** Runs npm at a low priority, so that it leaves the CPU to concurrent tests that have deadlines. */
const npm = (cwd: string, ...args: ReadonlyArray<string>): Promise<void> =>
  new Promise((resolve, reject) => {
    execFile("nice", ["npm", ...args], { cwd, env }, (error, stdout) => {
      if (error === null) resolve()
      else reject(new Error(`${error.message}\n${stdout}`))
    })
  })

const copy = join(inject("runFolder"), "site")
const site = join(copy, "site")

/** At that priority, a step may get only a tenth of a core. */
const timeout = 1_800_000

beforeAll(async () => {
  copyWorkingTree(copy)
  symlinkSync(join(root, "node_modules"), join(copy, "node_modules"))
  // These folders hold relative links, so the copied packages import each other.
  for (const folder of globSync("packages/*/node_modules", { cwd: root })) {
    cpSync(join(root, folder), join(copy, folder), { recursive: true, verbatimSymlinks: true })
  }
  await npm(site, "ci", "--no-audit", "--no-fund", "--prefer-offline")
}, timeout)

it("every export has a description", () => npm(site, "run", "check"), timeout)

// Rendering takes minutes. `guide.package.test.ts` checks the links of the written pages for each change.
it.each(ifComplete("the site"))("%s builds without a dead link", async () => {
  await npm(site, "run", "build")

  for (const page of ["guide/index", "api/index", "changelog"]) {
    assert.isTrue(existsSync(join(site, ".vitepress/dist", `${page}.html`)), page)
  }
}, timeout)
