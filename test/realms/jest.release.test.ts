/** Tests the installed packages under the newest Jest, with the command in the guide. */
import { it } from "@effect/vitest"
import { Effect } from "effect"
import { temporaryDirectory } from "../fixtures/temporaryDirectory.ts"
import { tarballs } from "../install/Installation.ts"
import * as Application from "../stacks/Application.ts"
import { passesCases } from "./sandbox.ts"

it.live("typed nodes and SQL nodes work under Jest", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    Application.write(directory, Application.manifest)
    const packages = ["jest", "effect", "@effect/platform-node", ...yield* tarballs]
    yield* Application.run(directory, ["npm", "install", "--no-audit", "--no-fund", ...packages])
    yield* passesCases(directory, "node", "--experimental-vm-modules", "node_modules/jest/bin/jest.js")
  }))
