/**
 * Runs every code example in the README and the guide, and compares its output with the documented output. Also checks
 * the links of all pages.
 */
import { assert, beforeAll, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { execFile } from "node:child_process"
import { existsSync, globSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { fileURLToPath } from "node:url"
import { promisify } from "node:util"
import { bundlePrograms } from "../../test/fixtures/bundle.ts"
import { withoutRoutine } from "../../test/fixtures/printed.ts"
import { isServer, runServer } from "../../test/guide/servers.ts"
import { environment, isSuite, projectFileOf, withFreePorts } from "../../test/guide/snippets.ts"
import { linkStableDrizzle } from "../packaging/packages.ts"

const root = new URL("../../", import.meta.url)
// The examples run inside the project, so that their imports resolve to the workspace packages.
const work = new URL("results/guide/", root)

const run = promisify(execFile)

/** The whole programs of a page, in order. `test/install/start.package.test.ts` runs the files of the first service. */
const programsOf = (page: string): ReadonlyArray<string> =>
  [...readFileSync(new URL(page, root), "utf8").matchAll(/^```ts\n(.*?)^```$/gms)].map((match) => match[1] ?? "")
    .filter((block) => projectFileOf(block) === undefined)

const expected = (program: string): string =>
  [...program.matchAll(/^\/\/ prints: (.*)$/gm)].map((match) => `${match[1]}\n`).join("")

/** The compiler options of a strict project. */
const configuration = JSON.stringify({
  compilerOptions: {
    strict: true,
    exactOptionalPropertyTypes: true,
    module: "NodeNext",
    target: "ES2026",
    lib: ["ES2026", "ESNext.Disposable"],
    types: ["node"],
    skipLibCheck: true,
    allowImportingTsExtensions: true,
    noEmit: true
  }
})

/** Node loads the packages itself, as it does installed ones. Vitest's transformation would double the CPU time. */
const suiteConfiguration = String
  .raw`export default { test: { server: { deps: { external: [/\/packages\/\w+\/src\//] } } } }`

/** Writes files into a new folder. */
const write = (name: string, files: ReadonlyMap<string, string>): URL => {
  const folder = new URL(`${name}/`, work)
  mkdirSync(folder, { recursive: true })
  for (const [file, text] of files) writeFileSync(new URL(file, folder), text)
  return folder
}

/** Runs Node.js in a temporary folder with these files, and returns its stdout. */
const runNode = async (
  name: string,
  files: ReadonlyMap<string, string>,
  args: ReadonlyArray<string>,
  variables = {}
) => {
  const folder = write(name, files)
  try {
    const env = { ...environment, ...variables }
    const options = { cwd: fileURLToPath(folder), timeout: 240_000, env }
    return (await run(process.execPath, args, options)).stdout
  } catch (error) {
    // The error message contains only stderr, so append stdout.
    throw new Error(`${String(error)}\n${String(Object(error).stdout)}`, { cause: error })
  } finally {
    rmSync(folder, { recursive: true })
  }
}

describe("the guide", () => {
  const pages = [
    "README.md",
    "docs/internals/raft-by-this-code.md",
    "docs/internals/record-and-replay.md",
    ...readdirSync(new URL("docs/guide/", root)).filter((page) => page.endsWith(".md")).map((page) =>
      `docs/guide/${page}`
    )
  ]
  const programs = pages.flatMap((page) =>
    programsOf(page).map((text, index) => ({ page, name: `${page.replaceAll("/", "-")}-${index}`, text }))
  )
  const scripts = programs.filter(({ text }) => !isSuite(text) && !isServer(text))
  const suites = programs.filter(({ text }) => isSuite(text))
  const servers = programs.filter(({ text }) => isServer(text))

  const bundles = new URL("bundles/", work)

  beforeAll(async () => {
    linkStableDrizzle(fileURLToPath(work))
    const sources = new Map<string, string>()
    for (const { name, text } of scripts) sources.set(`${name}.ts`, await Effect.runPromise(withFreePorts(text)))
    const folder = write("sources", sources)
    const entries = scripts.map(({ name }) => [name, fileURLToPath(new URL(`${name}.ts`, folder))])
    await bundlePrograms(Object.fromEntries(entries), fileURLToPath(bundles))
    return () => {
      for (const made of [folder, bundles]) rmSync(made, { recursive: true })
    }
  })

  it("starts with the counter from examples/counter", () => {
    const source = readFileSync(new URL("examples/counter/src/Counter.ts", root), "utf8")
    const [, counter = "nothing"] = /^export (class Counter.*?^\})$/ms.exec(source) ?? []
    assert.include(programsOf("README.md")[0], counter)
  })

  it("imports only the packages that the README or the example's own page installs", () => {
    const [, installed = ""] = /^npm install (.*?) \S*\/dist/m.exec(readFileSync(new URL("README.md", root), "utf8")) ??
      []
    const imported = scripts.concat(servers)
      .flatMap(({ page, text }) => {
        const names = [...text.matchAll(/ from "((?:@[\w-]+\/)?[\w-]+)/g)].map(([, name = ""]) => name)
        const [, own = ""] = /`npm install ([^`]*)`/.exec(readFileSync(new URL(page, root), "utf8")) ?? []
        return names.filter((name) => !own.split(" ").some((each) => each === name || each.startsWith(`${name}@`)))
      })
    const foreign = new Set(imported.filter((name) => !/^(@effect-raft\/|effect-raft$|node$)/.test(name)))
    assert.deepStrictEqual([...foreign].sort(), installed.split(" ").sort())
  })

  it("has examples that compile in strict mode", async () => {
    const files = new Map(programs.map(({ name, text }) => [`${name}.ts`, text]))
    const tsc = fileURLToPath(new URL("node_modules/typescript/bin/tsc", root))
    const args = [tsc, "-p", ".", "--checkers", "1"]
    assert.strictEqual(await runNode("types", files.set("tsconfig.json", configuration), args), "")
  })

  it.each([...new Set(scripts.map(({ page }) => page))])("documents the actual output in %s", async (page) => {
    for (const { name, text } of scripts.filter((program) => program.page === page)) {
      // Another test may use the default port. A program with its own address already has a free one.
      const variables = /127\.0\.0\.1:\d/.test(text) ? {} : { RAFT_TCP_LISTEN: "127.0.0.1:0" }
      const printed = await runNode(name, new Map(), [fileURLToPath(new URL(`${name}.mjs`, bundles))], variables)
      assert.strictEqual(withoutRoutine(printed), expected(text))
    }
  })

  it("has no example whose output depends on a sleep in real time", () => {
    const inRealTime = scripts.filter(({ text }) => expected(text) !== "" && !text.includes("@effect-raft/testing"))
    const sleeping = inRealTime.filter(({ text }) => /Effect\.(sleep|delay|timeoutOption)\(/.test(text))
    assert.deepStrictEqual(sleeping.map(({ name }) => name), [])
  })

  it.live.each(servers)(
    "has a server that works: $name",
    ({ name, text }) => runServer(fileURLToPath(new URL(name, work)), text)
  )

  it("has suites that pass", async () => {
    const files = new Map(suites.map(({ name, text }) => [`${name}.test.ts`, text]))
    files.set("vitest.config.js", suiteConfiguration)
    const vitest = fileURLToPath(new URL("node_modules/vitest/vitest.mjs", root))
    const printed = await runNode("suites", files, [
      vitest,
      "run",
      "--root",
      ".",
      "--no-isolate",
      "--testTimeout=240000"
    ])
    assert.match(printed, new RegExp(`Test Files .*${suites.length} passed`))
  })
})

/** The anchors that GitHub generates for a page's headings. */
const anchorsOf = (markdown: string): ReadonlyArray<string> =>
  [...markdown.matchAll(/^#+ (.*)$/gm)].map(([, heading = ""]) =>
    heading.toLowerCase().replaceAll(/[^\p{L}\p{N}\- ]/gu, "").replaceAll(" ", "-")
  )

describe("the pages", () => {
  const pages = globSync(["*.md", "docs/**/*.md", "{packages,examples}/**/*.md"], {
    cwd: fileURLToPath(root),
    exclude: ["**/node_modules/**", "**/dist/**", "**/results/**", "docs/{api,source}/**"]
  })

  it.each(pages)("%s links only to existing pages and files", (page) => {
    const at = new URL(page, root)
    // Skip code blocks: they contain no links, and the compiler checks them.
    const text = readFileSync(at, "utf8").replaceAll(/^```.*?^```$/gms, "")
    const links = [...text.matchAll(/\]\((?!https?:)([^)#]*)(?:#([^)]*))?\)/g)]
    const broken = links.filter(([, path = "", anchor]) => {
      const target = path === "" ? at : new URL(path, at)
      return !existsSync(target) || (anchor !== undefined && !anchorsOf(readFileSync(target, "utf8")).includes(anchor))
    })
    const named = [...text.matchAll(/`((?:packages|scripts|docs|examples|test)\/[\w./-]+)`/g)]
    const missing = named.filter(([, path = ""]) =>
      !path.includes("/dist/") && !existsSync(new URL(path, root)) && !existsSync(new URL(path, at))
    )

    assert.deepStrictEqual([...broken, ...missing].map(([found]) => found), [])
  })
})
