/** Follows `docs/guide/start.md` from top to bottom, on the installed tarballs and on free ports. */
import { assert, it } from "@effect/vitest"
import { Console, Effect } from "effect"
import { existsSync, globSync, readFileSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { busyMachineEnv } from "../fixtures/busyMachine.ts"
import { author } from "../fixtures/git.ts"
import { projectFileOf, withFreePorts } from "../guide/snippets.ts"
import * as Terminal from "../guide/Terminal.ts"
import { root, typeErrorsIn } from "../released/Release.ts"
import * as Application from "../stacks/Application.ts"
import * as Installation from "./Installation.ts"

const variables = {
  ...author,
  // `npx` must find each program in the installation.
  npm_config_offline: "true",
  LOG_FORMAT: "json",
  ...busyMachineEnv
}

/** The shared installation has already built the tarballs, and installed them with the other packages. */
const isInstallation = (command: string): boolean => /^(npx -y pnpm@12 .* packages$|npm install )/.test(command)

const registryPackagesOf = (command: string): ReadonlyArray<string> =>
  /^npm install (.*)/.exec(command)?.[1]?.split(" ").filter((word) => !/^[-/]/.test(word)) ?? []

/** The shared installation has no compiler, so the workspace's own takes its place. */
const compiler = { name: "typescript", command: "npx tsc" }

const applyDiff = (file: string, diff: string): void => {
  const without = (sign: string) =>
    diff.split("\n").filter((line) => !line.startsWith(sign)).map((line) => line.slice(1)).join("\n")
  const text = readFileSync(file, "utf8")
  assert.include(text, without("+"))
  writeFileSync(file, text.replace(without("+"), without("-")))
}

it.live("the first service is tested, runs on three nodes and is upgraded, as the guide describes", () =>
  Effect.gen(function*() {
    const directory = yield* Installation.application
    const project = join(directory, "shop")
    const { env } = Application.optionsOf(directory, variables)
    const terminal = yield* Terminal.make({ cwd: directory, env: { ...env, RAFT_TCP_LISTEN: undefined } })
    const page = yield* withFreePorts(readFileSync(join(root, "docs/guide/start.md"), "utf8"))
    // Vitest shows the commands' output and the nodes' logs only if the test fails.
    yield* Effect.addFinalizer(() =>
      Effect.forEach(globSync(join(project, "*.log")), (log) => Console.log(`${log}\n${readFileSync(log, "utf8")}`))
    )
    let output = ""

    const type = Effect.fnUntraced(function*(command: string) {
      for (const name of registryPackagesOf(command).filter((name) => name !== compiler.name)) {
        assert.isTrue(existsSync(join(dirname(directory), "node_modules", name)), `${name} is not installed`)
      }
      if (isInstallation(command)) return
      if (command === compiler.command) return assert.strictEqual(typeErrorsIn(project), "")
      output = yield* terminal.run(command)
      yield* Console.log(`$ ${command}\n${output}`)
      const [, expected] = / # (.*)/.exec(command) ?? []
      if (expected !== undefined) assert.match(output, new RegExp(`(^|\\s)${expected}\\b`), command)
    })

    for (const [, language, block = ""] of page.matchAll(/^```(\w*)\n(.*?)\n```$/gms)) {
      if (language === "sh") yield* Effect.forEach(block.split("\n"), type)
      else if (language === "text") assert.include(output, block)
      else if (language === "json") Application.write(project, { "tsconfig.json": block })
      else if (language === "diff") applyDiff(join(project, "src/Shop.ts"), block)
      else Application.write(project, { [projectFileOf(block) ?? assert.fail(`no file name in ${block}`)]: block })
    }

    assert.isTrue(existsSync(join(project, "v1.backup")))
    assert.include(readFileSync(join(project, "n1.log"), "utf8"), `"level":"INFO"`)
    assert.strictEqual(typeErrorsIn(project), "")
  }))
