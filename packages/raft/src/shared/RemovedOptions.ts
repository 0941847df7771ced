/** Rejects options that no longer exist. Node runs a program without checking its types, and would ignore them. */

/** Throws a `TypeError` if the option is set. `remedy` completes the message. */
export const reject = (options: object, name: string, remedy: string): void => {
  if (Reflect.get(options, name) !== undefined) {
    throw new TypeError(`the option \`${name}\` no longer exists: ${remedy}`)
  }
}
