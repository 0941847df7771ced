/**
 * Prints declarations without their bodies. A type is printed as the source states it, because the compiler's own text
 * loses aliases and namespaces. Only a type that the source omits comes from the compiler.
 */
import ts from "typescript"

/** TypeScript text, and the symbols that it names. */
export interface Code {
  readonly text: string
  readonly names: ReadonlyArray<Name>
}

export interface Name {
  /** The name as written, such as `Settings.Options`. */
  readonly text: string
  readonly symbol: ts.Symbol
}

const join = (parts: ReadonlyArray<Code | string>, separator = ""): Code => ({
  text: parts.map((part) => typeof part === "string" ? part : part.text).join(separator),
  names: parts.flatMap((part) => typeof part === "string" ? [] : part.names)
})

const printer = ts.createPrinter({ removeComments: true })
const noFile = ts.createSourceFile("inferred.ts", "", ts.ScriptTarget.Latest)

/** The compiler stores the symbol in each identifier of an inferred type, and has no function that returns it. */
const hasSymbol = (node: ts.Node): node is ts.Node & { readonly symbol: ts.Symbol | undefined } => "symbol" in node

export const resolve = (checker: ts.TypeChecker, symbol: ts.Symbol): ts.Symbol =>
  symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol

const print = (checker: ts.TypeChecker, root: ts.Node): Code => {
  const isInferred = root.pos < 0
  const file = isInferred ? noFile : root.getSourceFile()
  const textOf = (node: ts.Node) => printer.printNode(ts.EmitHint.Unspecified, node, file)
  const names: Array<Name> = []
  const visit = (node: ts.Node): void => {
    const name = ts.isTypeReferenceNode(node)
      ? node.typeName
      : ts.isExpressionWithTypeArguments(node) && node.expression
    if (name) {
      const last = ts.isQualifiedName(name) ? name.right : name
      const symbol = isInferred && hasSymbol(last) ? last.symbol : checker.getSymbolAtLocation(name)
      if (symbol) names.push({ text: textOf(name), symbol: resolve(checker, symbol) })
    }
    ts.forEachChild(node, visit)
  }
  visit(root)
  return { text: textOf(root), names }
}

const flags = ts.NodeBuilderFlags.NoTruncation | ts.NodeBuilderFlags.IgnoreErrors

const inferred = (checker: ts.TypeChecker, type: ts.Type | undefined): Code => {
  const node = type && checker.typeToTypeNode(type, undefined, flags)
  if (node === undefined) throw new Error("The compiler could not print an inferred type")
  return print(checker, node)
}

const list = (open: string, items: ReadonlyArray<Code>, close: string): Code => join([open, join(items, ", "), close])

const typeParameters = (checker: ts.TypeChecker, nodes: ReadonlyArray<ts.Node> | undefined): Code | string =>
  nodes === undefined ? "" : list("<", nodes.map((node) => print(checker, node)), ">")

/** A destructured parameter has no name in the source. */
export const parameterName = ({ name }: ts.ParameterDeclaration): string =>
  ts.isIdentifier(name) ? name.text : ts.isObjectBindingPattern(name) ? "options" : "values"

const parameter = (checker: ts.TypeChecker, node: ts.ParameterDeclaration): Code => {
  const type = node.type ? print(checker, node.type) : inferred(checker, checker.getTypeAtLocation(node))
  const value = node.initializer?.getText()
  const suffix = value === undefined || value === "{}" ? "" : ` = ${value}`
  const isOptional = node.questionToken !== undefined || value === "{}"
  return join([node.dotDotDotToken ? "..." : "", parameterName(node), isOptional ? "?: " : ": ", type, suffix])
}

const result = (checker: ts.TypeChecker, node: ts.SignatureDeclaration): Code => {
  if (node.type) return print(checker, node.type)
  if (ts.isArrowFunction(node) && ts.isArrowFunction(node.body) && node.body.type) {
    return signature(checker, node.body, " => ")
  }
  return inferred(checker, checker.getSignatureFromDeclaration(node)?.getReturnType())
}

const parameters = (checker: ts.TypeChecker, node: ts.SignatureDeclaration): Code =>
  join([
    typeParameters(checker, node.typeParameters),
    list("(", node.parameters.map((each) => parameter(checker, each)), ")")
  ])

const signature = (checker: ts.TypeChecker, node: ts.SignatureDeclaration, arrow = ": "): Code =>
  join([parameters(checker, node), arrow, result(checker, node)])

/** The signature of `Effect.fn(generator)`, which has the generator's parameters and returns an effect. */
const effectFunction = (checker: ts.TypeChecker, node: ts.Expression): Code | undefined => {
  if (!ts.isCallExpression(node) || !node.getText().startsWith("Effect.fn")) return undefined
  const [generator, ...pipeline] = node.arguments
  if (generator === undefined || !ts.isFunctionExpression(generator)) return undefined
  const stated = pipeline.length === 0 && generator.type && ts.isTypeReferenceNode(generator.type)
    ? generator.type.typeArguments
    : undefined
  const effect = stated
    ? list("Effect.Effect<", stated.map((each) => print(checker, each)), ">")
    : inferred(checker, checker.getTypeAtLocation(node).getCallSignatures()[0]?.getReturnType())
  return join([parameters(checker, generator), ": ", effect])
}

const variable = (checker: ts.TypeChecker, name: string, node: ts.VariableDeclaration): Code => {
  const { initializer, type } = node
  if (type) return join([`const ${name}: `, print(checker, type)])
  if (initializer && ts.isArrowFunction(initializer)) return join([`function ${name}`, signature(checker, initializer)])
  const effectful = initializer && effectFunction(checker, initializer)
  if (effectful) return join([`function ${name}`, effectful])
  // The definition of a schema is shorter than its type.
  if (initializer?.getText().startsWith("Schema.")) return join([`const ${name} = `, print(checker, initializer)])
  return join([`const ${name}: `, inferred(checker, checker.getTypeAtLocation(node))])
}

/** The function that builds a base class, as in `Context.Service<Name, Shape>()(…)`. */
const calleeOf = (node: ts.Expression): ts.Expression => ts.isCallExpression(node) ? calleeOf(node.expression) : node

/** The head of a class or an interface. An interface also shows its call and index signatures. */
const head = (checker: ts.TypeChecker, name: string, node: ts.ClassDeclaration | ts.InterfaceDeclaration): Code => {
  const base = (type: ts.ExpressionWithTypeArguments) =>
    ts.isCallExpression(type.expression) ? calleeOf(type.expression).getText() : print(checker, type)
  const clauses = (node.heritageClauses ?? []).map(({ token, types }) =>
    join([` ${ts.tokenToString(token)} `, join(types.map(base), ", ")])
  )
  const unnamed = ts.isInterfaceDeclaration(node)
    ? node.members.filter((member) => member.name === undefined).map((member) => print(checker, member))
    : []
  const keyword = ts.isClassDeclaration(node) ? "class" : "interface"
  return join([
    `${keyword} ${name}`,
    typeParameters(checker, node.typeParameters),
    ...clauses,
    " {",
    join(unnamed, "\n"),
    "}"
  ])
}

/** A top-level declaration, under the name that it is exported as. */
export const declaration = (checker: ts.TypeChecker, name: string, node: ts.Declaration): Code => {
  if (ts.isVariableDeclaration(node)) return variable(checker, name, node)
  if (ts.isFunctionDeclaration(node)) return join([`function ${name}`, signature(checker, node)])
  if (ts.isClassDeclaration(node) || ts.isInterfaceDeclaration(node)) return head(checker, name, node)
  if (!ts.isTypeAliasDeclaration(node)) {
    return join([`const ${name}: `, inferred(checker, checker.getTypeAtLocation(node))])
  }
  return join([`type ${name}`, typeParameters(checker, node.typeParameters), " = ", print(checker, node.type)])
}

/** The type of a property or a method. */
export const memberType = (checker: ts.TypeChecker, symbol: ts.Symbol, node: ts.Declaration): Code => {
  if (ts.isMethodSignature(node) || ts.isMethodDeclaration(node)) return signature(checker, node, " => ")
  const isTyped = ts.isPropertySignature(node) || ts.isPropertyDeclaration(node) || ts.isGetAccessor(node)
  return isTyped && node.type ? print(checker, node.type) : inferred(checker, checker.getTypeOfSymbol(symbol))
}
