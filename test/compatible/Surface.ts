/**
 * Compares the exported types of two versions of the packages.
 *
 * A value is compatible if it is assignable to its old type. A type is compatible if the old and new types are mutually
 * assignable, because applications both construct and read its values. So only optional fields may be added.
 */
import { mkdirSync, rmSync, writeFileSync } from "node:fs"
import { basename, join, relative } from "node:path"
import { typeErrorsIn } from "../released/Release.ts"
import { compilerOptions } from "./CurrentPackages.ts"
import { type Exported, exportsOf, modulesOf } from "./Exports.ts"

/** A type-level assertion about one export: one line of the generated source. */
interface Assertion {
  readonly code: string
  /** The problem to report if TypeScript rejects the line. */
  readonly problem: string
  readonly missing: string
}

/** The types in constraints that no module exports. */
const globalTypes = new Set(["ReadonlyArray", "Record"])

const assertionsOf = (module: string, { isType, isValue, name, parameters }: Exported): ReadonlyArray<Assertion> => {
  const namespace = name.slice(0, name.lastIndexOf(".") + 1)
  const qualify = (type: string) =>
    globalTypes.has(type) || parameters.some(({ name }) => name === type) ? type : `Old.${namespace}${type}`
  const declared = parameters.map(({ constraint, name }) => {
    if (constraint === undefined) return name
    return `${name} extends ${constraint.replace(/\b[A-Z]\w+/g, qualify)}`
  })
  const isGeneric = parameters.length > 0
  const generics = isGeneric ? `<${declared.join()}>` : ""
  const names = isGeneric ? `<${parameters.map((each) => each.name).join()}>` : ""
  const assertion = (use: string, left: string, right: string, problem: string): Assertion => ({
    code: `export type ${use}_${name.replaceAll(".", "_")}${generics} = Fits<${left}, ${right}>`,
    problem: `${module}: ${name} ${problem}`,
    missing: `${module} no longer exports ${name}`
  })
  const [old, now] = [`Old.${name}${names}`, `New.${name}${names}`]
  return [
    ...isValue ? [assertion("Used", `typeof New.${name}`, `typeof Old.${name}`, "cannot be used as before")] : [],
    ...isType ? [assertion("Read", now, old, "cannot be read as before")] : [],
    // Instances of a class come only from its constructor.
    ...isType && !isValue ? [assertion("Made", old, now, "cannot be constructed as before")] : []
  ]
}

/** Formats a problem with the innermost reason in TypeScript's message, which is the actionable one. */
const formatProblem = ({ problem, missing }: Assertion, message: string): string => {
  const reasons = message.trim().replace(/^TS\d+: /, "").split("\n")
  if (/has no exported member|does not exist on type/.test(reasons[0] ?? "")) return missing
  return `${problem}. ${reasons.at(-1)?.trim().replace(/import\("[^"]*\/([^"/]*)"\)/g, "$1")}`
}

/** Returns the breaking changes from the packages in `old` to those in `now`. `work` is a scratch folder. */
export const compare = (
  names: ReadonlyArray<string>,
  old: string,
  now: string,
  work: string
): ReadonlyArray<string> => {
  rmSync(work, { recursive: true, force: true })
  mkdirSync(work, { recursive: true })
  const problems: Array<string> = []
  const assertions = new Map<string, Assertion>()
  // Names are lowercased, because a module that has become internal starts with a lowercase letter.
  const classes = new Set<string | undefined>()
  const path = (file: string) => `./${relative(work, file.replace(/\.d\.ts$/, ".js")).replaceAll("\\", "/")}`

  for (const packageName of names) {
    const modules = modulesOf(join(now, "node_modules", packageName))
    for (const [module, file] of modulesOf(join(old, "node_modules", packageName))) {
      const current = modules.get(module)
      if (current === undefined) {
        problems.push(`${module} can no longer be imported`)
        continue
      }
      const lines = [
        `import type * as Old from "${path(file)}"`,
        `import type * as New from "${path(current)}"`,
        "type Fits<A extends B, B> = A"
      ]
      const program = `${module.replaceAll("/", "_")}.ts`
      for (const exported of exportsOf(file)) {
        const { isType, isValue, name } = exported
        if (isType && isValue) classes.add(name.toLowerCase()).add(`${basename(file, ".d.ts")}.${name}`.toLowerCase())
        for (const assertion of assertionsOf(module, exported)) {
          assertions.set(`${program}(${lines.push(assertion.code)}`, assertion)
        }
      }
      writeFileSync(join(work, program), lines.join("\n"))
    }
  }

  writeFileSync(join(work, "tsconfig.json"), JSON.stringify({ compilerOptions }))
  for (const report of typeErrorsIn(work).split(/\n(?=\S)/).filter((each) => each.trim() !== "")) {
    const [location = "", message = report] = report.split(/,\d+\): error /)
    const assertion = assertions.get(location)
    const problem = assertion === undefined ? report : formatProblem(assertion, message)
    // A class may gain members, because applications get instances only from its constructor.
    const [, left, right] = / missing .* from type '([\w.]+)'| missing in type '([\w.]+)'/.exec(problem) ?? []
    if (!classes.has((left ?? right)?.toLowerCase())) problems.push(problem)
  }
  return [...new Set(problems)]
}
