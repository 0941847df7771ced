/**
 * The JavaScript platforms on which this release would misread data.
 *
 * `JSON.parse` of V8 13.6, as in Node 24 and some browsers, can return a wrong key: it compares the undecoded
 * characters with the keys of objects that it has parsed before. After `{"\\":1}`, it parses `{"\n":1}` with a
 * backslash as the key.
 */
import { tryOr } from "../internal/primitives/resourceErrors.ts"
import { type Assumption, holds, UnsupportedDependency } from "./Assumptions.ts"

declare const process: { readonly versions?: Readonly<Record<string, string | undefined>> } | undefined

const oldest = { major: 26, minor: 15 }

/**
 * Whether a version of Node, such as `24.21.0`, is too old for this release.
 *
 * @category checks
 */
export const isOldNode = (version: string): boolean => {
  const [major = Number.NaN, minor = 0] = version.split(".").map(Number)
  return major < oldest.major || major === oldest.major && minor < oldest.minor
}

/**
 * The last release that runs on an older Node.
 *
 * @category messages
 */
export const releaseForOldNode = "effect-raft 0.13.0"

/**
 * Why this process must not run effect-raft, or undefined if it may. npm only warns about an unsupported Node.
 *
 * @category checks
 */
export const whyUnsupported = (): string | undefined => {
  const { bun, deno, node, v8 } = typeof process === "undefined" ? {} : process.versions ?? {}
  // Bun, Deno and polyfills report the version of Node that they imitate. A polyfill reports no version of V8.
  if (bun || deno || !node || !v8 || !isOldNode(node)) return undefined
  return `effect-raft needs Node ${oldest.major}.${oldest.minor} or later, but this is Node ${node}. ` +
    `Upgrade Node, or use ${releaseForOldNode} until you can`
}

/**
 * Throws `UnsupportedDependency` on an older Node.
 *
 * @category checks
 */
export const assertSupported = (): void => {
  const reason = whyUnsupported()
  if (reason !== undefined) throw new UnsupportedDependency(reason)
}

/**
 * `JSON.parse` returns each key as it was written.
 *
 * @category checks
 */
export const escapedKeys: Assumption = {
  dependency: "node",
  detail: "how JSON.parse reads escaped keys",
  check: () => {
    // The objects must be parsed separately, and no code may create an object with these keys.
    const texts = [String.raw`{"effectRaftProbe":0,"\\":0}`, String.raw`{"effectRaftProbe":0,"\n":0}`]
    return JSON.stringify(texts.map((text): unknown => JSON.parse(text))) === `[${texts.join()}]`
  }
}

/** Whether the text is JSON with an escaped key, possibly in JSON inside one of its strings. */
const hasEscapedKey = (json: string): boolean => {
  let isFound = false
  const inspect = (key: string, value: unknown) => {
    // This also finds a misread key, which always contains a backslash.
    isFound ||= JSON.stringify(key).includes("\\") || typeof value === "string" && hasEscapedKey(value)
    return value
  }
  return json.includes("\\") && tryOr(() => JSON.parse(json, inspect) !== undefined, false) && isFound
}

/**
 * Whether this platform may misread a key in `json`, or in JSON inside one of its strings. A browser with the bug can
 * still read all other JSON.
 *
 * @category checks
 */
export const mayMisread = (json: string): boolean => !holds(escapedKeys) && hasEscapedKey(json)
