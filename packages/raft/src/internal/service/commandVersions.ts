/**
 * Versions of a command.
 *
 * Each version is a separate command in the log: `Charge`, `Charge@2`, and so on. A service's commands and handlers are
 * keyed by these names, so that the state machine and the admission check need not know about versions. Callers see
 * only the tag, `Charge`.
 */
import type { Described, Operation } from "./registry.ts"

const nameOf = (tag: string, version: number): string => version === 1 ? tag : `${tag}@${version}`

/** Keys the commands of a definition by their names in the log. Throws if a version is invalid. */
export const commandsOf = (
  id: string,
  { commands, queries }: Pick<Described, "commands" | "queries">
): Described["commands"] =>
  Object.fromEntries(
    Object.entries(commands).map(([tag, command]): [string, Operation] => {
      const { version = 1 } = command
      if (!Number.isSafeInteger(version) || version < 1) {
        throw new TypeError(`the version of ${id}.${tag} must be a positive integer, but is ${version}`)
      }
      if (version === 1) return [tag, command]
      const taken = Object.keys({ ...commands, ...queries }).find((other) => other.startsWith(`${tag}@`))
      if (taken !== undefined) {
        throw new TypeError(`${id}.${taken} could be confused with a version of ${id}.${tag} in the log. Rename one`)
      }
      return [nameOf(tag, version), { ...command, tag }]
    })
  )

/** An operation as callers see it. */
export interface Callable {
  readonly tag: string
  /** The name in the log, without the service's prefix. */
  readonly name: string
  readonly operation: Operation
}

export const callable = (operations: Described["commands"]): ReadonlyArray<Callable> =>
  Object.entries(operations).map(([name, operation]) => ({ tag: operation.tag ?? name, name, operation }))

/** Maps a command's name in the log, without the service's prefix, to its tag. */
export const tagOf = ({ commands }: Pick<Described, "commands">, name: string): string => commands[name]?.tag ?? name

/** Keys a service's handlers like its commands. */
export const handlersOf = ({ commands }: Described, handlers: object): object => {
  const names = new Map(callable(commands).map(({ name, tag }) => [tag, name]))
  return Object.fromEntries(Object.entries(handlers).map(([tag, handler]) => [names.get(tag) ?? tag, handler]))
}
