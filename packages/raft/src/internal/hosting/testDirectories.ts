/** The data directories of the nodes in a test. Only a node that asks for its directory needs Node.js. */
import * as Effect from "effect/Effect"

interface Modules {
  readonly "node:os": { readonly tmpdir: () => string }
  readonly "node:path": { readonly join: (...parts: Array<string>) => string }
  readonly "node:fs": {
    readonly mkdtempSync: (prefix: string) => string
    readonly rmSync: (path: string, options: { readonly recursive: true; readonly force: true }) => void
  }
}

declare const process: { readonly getBuiltinModule: <Name extends keyof Modules>(name: Name) => Modules[Name] }

const create = (): string => {
  const prefix = process.getBuiltinModule("node:path").join(process.getBuiltinModule("node:os").tmpdir(), "raft-test-")
  return process.getBuiltinModule("node:fs").mkdtempSync(prefix)
}

/**
 * Temporary directories, one for each node.
 *
 * @category models
 */
export class TestDirectories {
  readonly #paths = new Map<string, string>()

  /** Returns the node's directory, and creates it at the first use. */
  of(node: string): Effect.Effect<string> {
    return Effect.sync(() => {
      const path = this.#paths.get(node) ?? create()
      this.#paths.set(node, path)
      return path
    })
  }

  /** Deletes all directories with their files. */
  readonly remove: Effect.Effect<void> = Effect.sync(() => {
    for (const path of this.#paths.values()) {
      process.getBuiltinModule("node:fs").rmSync(path, { recursive: true, force: true })
    }
    this.#paths.clear()
  })
}
