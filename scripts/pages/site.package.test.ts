/** Builds the site in a copy of the project, because the build writes into `docs`, which other tests read. */
import { assert, beforeAll, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { execFile } from "node:child_process"
import { cpSync, existsSync, globSync, symlinkSync } from "node:fs"
import { join } from "node:path"
import type { Page } from "playwright-core"
import { preview } from "vite"
import { inject } from "vitest"
import { browser, visit } from "../../examples/kv/test/Browser.ts"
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
const dist = join(site, ".vitepress/dist")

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

/** Serves the built site, and opens one of its pages in a browser. */
const open = (path: string, visitor: (page: Page) => Promise<void>) =>
  Effect.gen(function*() {
    const server = yield* Effect.acquireRelease(
      Effect.promise(() =>
        preview({ configFile: false, root: site, build: { outDir: dist }, preview: { host: "127.0.0.1", port: 0 } })
      ),
      (server) => Effect.promise(() => server.close())
    )
    const { host } = new URL(server.resolvedUrls?.local[0] ?? "")
    yield* visit(host, async (page) => {
      await page.goto(`http://${host}${path}`, { waitUntil: "networkidle" })
      await visitor(page)
    })
  })

/** The link of the first result. Each search starts from an empty list, so that it cannot read an earlier result. */
const search = async (page: Page, query: string): Promise<string> => {
  const first = page.locator("#localsearch-list a.result").first()
  await page.fill("#localsearch-input", "")
  await first.waitFor({ state: "detached" })
  await page.fill("#localsearch-input", query)
  return await first.getAttribute("href") ?? ""
}

const raftNode = "/api/@effect-raft/node/RaftNode.html"

// Rendering takes minutes. `guide.package.test.ts` checks the links of the written pages for each change.
describe.each(ifComplete("the site"))("%s", () => {
  beforeAll(() => npm(site, "run", "build"), timeout)

  it("builds without a dead link", () => {
    for (const page of ["guide/index", "api/index", "changelog"]) {
      assert.isTrue(existsSync(join(dist, `${page}.html`)), page)
    }
  })

  describe.runIf(browser !== undefined)("in a browser", () => {
    it.live("a search for a name finds its entry first, and a search for a topic finds the guide", () =>
      open("/guide/", async (page) => {
        await page.getByRole("button", { name: "Search" }).click()

        assert.strictEqual(await search(page, "RaftNode.serve"), `${raftNode}#api-RaftNode-serve`)
        assert.strictEqual(await search(page, "layerTcp"), `${raftNode}#api-RaftNode-layerTcp`)
        assert.strictEqual(
          await search(page, "Replicated.command"),
          "/api/effect-raft/Replicated.html#api-Replicated-command"
        )
        assert.strictEqual(await search(page, "SortedMap"), "/api/effect-raft/SortedMap.html#sortedmap")
        for (const topic of ["backup", "snapshot", "rolling upgrade"]) {
          assert.match(await search(page, topic), /^\/guide\//)
        }
      }))

    it.live("a name in the guide leads to an entry that describes its options and links to its types", () =>
      open("/guide/layers.html", async (page) => {
        await page.getByRole("link", { name: /^RaftNode\.serve\b/ }).first().click()
        await page.waitForURL(`**${raftNode}#api-RaftNode-serve`)
        const following = (selector: string) => page.locator(`#api-RaftNode-serve ~ ${selector}`).first()

        assert.include(await following(".language-ts").innerText(), "\n  options?: StartOptions<E, R>")
        assert.include(await following("table:has-text('options.migrate')").innerText(), "A migrator")
        assert.includeMembers(await following("p:has-text('Types:')").locator("a").allInnerTexts(), [
          "List",
          "Hosted",
          "Elsewhere"
        ])
      }))

    it.live.each([raftNode, "/guide/configuration.html"])(
      "on a phone, each cell of %s has the page's width",
      (path) =>
        open(path, async (page) => {
          await page.setViewportSize({ width: 390, height: 800 })
          const cells = await page.locator(".vp-doc td:visible").all()

          assert.isNotEmpty(cells)
          for (const cell of cells) {
            const { width = 0, x = 0 } = await cell.boundingBox() ?? {}
            assert.isAbove(width, 280)
            assert.isAtMost(x + width, 390)
          }
        })
    )
  })
})
