/** Finds the members of a class or an interface, and the parameters and options of a function. */
import ts from "typescript"
import { type Code, memberType, parameterName } from "./apiCode.ts"
import { descriptionOf, tagOf } from "./apiComments.ts"

export interface Member {
  readonly name: string
  readonly isOptional: boolean
  readonly isStatic: boolean
  /** One type for each overload. */
  readonly types: ReadonlyArray<Code>
  readonly description: string
}

/** Whether this project declares the node. The members that a class inherits from Effect would bury its own. */
export const isOwn = (node: ts.Node): boolean => !node.getSourceFile().isDeclarationFile

const isPublic = (node: ts.Declaration): boolean =>
  (ts.getCombinedModifierFlags(node) & ts.ModifierFlags.NonPublicAccessibilityModifier) === 0

/** Members with such names only carry types, or implement a protocol. */
const hiddenName = /^(~|#|__@|__#)/

const propertiesOf = (checker: ts.TypeChecker, type: ts.Type, isStatic = false): ReadonlyArray<Member> =>
  checker.getPropertiesOfType(type).flatMap((symbol) => {
    const nodes = symbol.declarations?.filter(isOwn).filter(isPublic) ?? []
    const node = nodes.find((each) => descriptionOf(each) !== "") ?? nodes[0]
    if (node === undefined || hiddenName.test(symbol.name) || tagOf(nodes, "internal") !== undefined) return []
    const overloads = ts.isMethodSignature(node) ? nodes : [node]
    return [{
      name: symbol.name,
      isOptional: (symbol.flags & ts.SymbolFlags.Optional) !== 0,
      isStatic,
      types: overloads.map((each) => memberType(checker, symbol, each)),
      description: [...new Set(overloads.map(descriptionOf))].join("\n\n").trim()
    }]
  })

export const isService = (node: ts.Node): boolean =>
  ts.isClassDeclaration(node) && node.heritageClauses?.[0]?.types[0]?.getText().startsWith("Context.Service<") === true

/** The members of an entry. Those of a type alias or a constant are in its code, so only the described ones count. */
export const membersOf = (checker: ts.TypeChecker, symbol: ts.Symbol): ReadonlyArray<Member> => {
  const declared = checker.getDeclaredTypeOfSymbol(symbol)
  if (symbol.flags & ts.SymbolFlags.Class) {
    const statics = checker.getTypeOfSymbol(symbol)
    const shape = symbol.declarations?.some(isService) ? statics.getProperty("Service") : undefined
    const instance = shape ? checker.getTypeOfSymbol(shape) : declared
    return [...propertiesOf(checker, instance), ...propertiesOf(checker, statics, true)]
  }
  if (symbol.flags & ts.SymbolFlags.Interface) return propertiesOf(checker, declared)
  if (symbol.flags & ts.SymbolFlags.TypeAlias) return described(checker, declared)
  const node = symbol.valueDeclaration
  const isLiteral = node && ts.isVariableDeclaration(node) && node.initializer?.getText().startsWith("{")
  return isLiteral ? described(checker, checker.getTypeOfSymbol(symbol)) : []
}

/** The described properties of a type, or of each alternative of a union. */
const described = (checker: ts.TypeChecker, type: ts.Type): ReadonlyArray<Member> =>
  distinct((type.isUnion() ? type.types : [type]).flatMap((each) => propertiesOf(checker, each)))

const distinct = (members: ReadonlyArray<Member>): ReadonlyArray<Member> => [
  ...new Map(
    members.filter(({ description }) => description !== "").map((member) => [member.name + member.description, member])
  )
    .values()
]

const isOptions = (node: ts.ParameterDeclaration): boolean =>
  /options$/i.test(parameterName(node)) || node.type !== undefined && ts.isTypeLiteralNode(node.type)

/** The described parameters of a function, and the described properties of those that are options. */
export const parametersOf = (checker: ts.TypeChecker, symbol: ts.Symbol): ReadonlyArray<Member> =>
  distinct(
    checker.getTypeOfSymbol(symbol).getCallSignatures().flatMap(({ parameters }) => parameters).flatMap((parameter) => {
      const node = parameter.valueDeclaration
      if (node === undefined || !ts.isParameter(node) || !isOwn(node)) return []
      const name = parameterName(node)
      const type = checker.getTypeOfSymbol(parameter)
      const options = isOptions(node) ? described(checker, checker.getBaseConstraintOfType(type) ?? type) : []
      const isOptional = checker.isOptionalParameter(node)
      return [
        { name, isOptional, isStatic: false, types: [], description: descriptionOf(node) },
        ...options.map((option) => ({ ...option, name: `${name}.${option.name}` }))
      ]
    })
  )
