/** Rejects options that no longer exist. Node runs a program without checking its types, and would ignore them. */
import * as Config from "effect/Config"
import * as Environment from "../Environment.ts"

/** Throws a `TypeError` if the option is set. `remedy` completes the message. */
export const reject = (options: object, name: string, remedy: string): void => {
  if (Reflect.get(options, name) !== undefined) {
    throw new TypeError(`the option \`${name}\` no longer exists: ${remedy}`)
  }
}

/** Fails if the variable is set. `Environment.check` lets unknown names pass where other software shares the prefix. */
export const variable = (name: string, expected: string): Config.Config<unknown> =>
  Config.option(Environment.setting(name, { expected, parse: () => undefined }))
