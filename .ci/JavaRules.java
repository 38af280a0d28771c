import com.google.googlejavaformat.java.Formatter;
import com.google.googlejavaformat.java.FormatterException;
import com.google.googlejavaformat.java.StringWrapper;
import com.sun.source.tree.CaseLabelTree;
import com.sun.source.tree.CaseTree;
import com.sun.source.tree.ClassTree;
import com.sun.source.tree.CompilationUnitTree;
import com.sun.source.tree.DefaultCaseLabelTree;
import com.sun.source.tree.IdentifierTree;
import com.sun.source.tree.ImportTree;
import com.sun.source.tree.MemberReferenceTree;
import com.sun.source.tree.MemberSelectTree;
import com.sun.source.tree.MethodInvocationTree;
import com.sun.source.tree.MethodTree;
import com.sun.source.tree.ModifiersTree;
import com.sun.source.tree.NewClassTree;
import com.sun.source.tree.PackageTree;
import com.sun.source.tree.PatternCaseLabelTree;
import com.sun.source.tree.SwitchExpressionTree;
import com.sun.source.tree.SwitchTree;
import com.sun.source.tree.Tree;
import com.sun.source.util.DocSourcePositions;
import com.sun.source.util.DocTrees;
import com.sun.source.util.JavacTask;
import com.sun.source.util.TreePathScanner;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.lang.model.element.Modifier;
import javax.tools.Diagnostic;
import javax.tools.DiagnosticCollector;
import javax.tools.JavaCompiler;
import javax.tools.JavaFileObject;
import javax.tools.SimpleJavaFileObject;
import javax.tools.ToolProvider;

/** Checks one Java file for formatting, method length, Javadoc, layering and forbidden calls. */
final class JavaRules extends TreePathScanner<Void, Boolean> {
  private static final int METHOD_LINES_MAX = 70;
  private static final int COLUMNS_MAX = 100;
  private static final Set<String> IMPURE_CALLS =
      Set.of(
          "System.exit",
          "System.currentTimeMillis",
          "System.nanoTime",
          "Math.random",
          "ThreadLocalRandom.current",
          "UUID.randomUUID",
          "Clock.systemUTC",
          "Clock.systemDefaultZone",
          "InstantSource.system",
          "Instant.now",
          "LocalDate.now",
          "LocalTime.now",
          "LocalDateTime.now",
          "ZonedDateTime.now",
          "OffsetDateTime.now");
  private static final Pattern QUALIFIED_TYPE = Pattern.compile("[a-z]+(\\.[a-z_0-9]+)+\\.[A-Z].*");
  private static final Set<String> RANDOM_TYPES =
      Set.of("Random", "SplittableRandom", "SecureRandom");
  private static final Set<String> PROCESS_STATE =
      Set.of(
          "System.out",
          "System.err",
          "System.in",
          "System.getenv",
          "System.getProperty",
          "System.console");

  private final Path root;
  private final String file;
  private final List<Tidy.Finding> findings;
  private final Layer layer;
  private final boolean isTest;
  private CompilationUnitTree unit;
  private DocTrees trees;
  private List<String> lines;
  private String text;

  JavaRules(Path root, String file, List<Tidy.Finding> findings) {
    this.root = root;
    this.file = file;
    this.findings = findings;
    this.layer = Layer.of(file);
    this.isTest = file.contains("src/test/");
  }

  /**
   * Checks the source and returns its text. If {@code apply} is set, formats the file in place
   * first and returns the formatted text.
   */
  String check(String source, boolean apply) throws IOException {
    text = source;
    if (!parse()) {
      return text;
    }
    format(apply);
    lines = text.lines().toList();
    if (apply) {
      parse();
    }
    scan(unit, true);
    return text;
  }

  private boolean parse() throws IOException {
    DiagnosticCollector<JavaFileObject> diagnostics = new DiagnosticCollector<>();
    var source =
        new SimpleJavaFileObject(URI.create("string:///" + file), JavaFileObject.Kind.SOURCE) {
          @Override
          public CharSequence getCharContent(boolean ignoreEncodingErrors) {
            return text;
          }
        };
    JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
    JavacTask task =
        (JavacTask)
            compiler.getTask(null, null, diagnostics, List.of("-proc:none"), null, List.of(source));
    unit = task.parse().iterator().next();
    trees = DocTrees.instance(task);
    List<Tidy.Finding> errors =
        diagnostics.getDiagnostics().stream()
            .filter(problem -> problem.getKind() == Diagnostic.Kind.ERROR)
            .map(
                error ->
                    new Tidy.Finding(file, error.getLineNumber(), error.getMessage(Locale.ROOT)))
            .toList();
    findings.addAll(errors);
    return errors.isEmpty();
  }

  /** Wrapping a long string can change the layout around it, so one pass is not always enough. */
  private static String formatUntilStable(String source) throws FormatterException {
    Formatter formatter = new Formatter();
    String current = source;
    for (int pass = 0; pass < 5; pass++) {
      String next = StringWrapper.wrap(formatter.formatSourceAndFixImports(current), formatter);
      if (next.equals(current)) {
        return current;
      }
      current = next;
    }
    throw new FormatterException("the layout changes on every pass; split long strings manually");
  }

  private void format(boolean apply) throws IOException {
    try {
      String withBraces = BraceInserter.insertBraces(text, unit, trees.getSourcePositions());
      String formatted = formatUntilStable(withBraces);
      if (formatted.equals(text)) {
        checkColumns();
      } else if (apply) {
        Files.writeString(root.resolve(file), formatted);
        System.out.println("formatted " + file);
        text = formatted;
        checkColumns();
      } else {
        List<String> actualLines = text.lines().toList();
        List<String> expectedLines = formatted.lines().toList();
        int matchingLines = 0;
        while (matchingLines < actualLines.size()
            && matchingLines < expectedLines.size()
            && actualLines.get(matchingLines).equals(expectedLines.get(matchingLines))) {
          matchingLines++;
        }
        findings.add(new Tidy.Finding(file, matchingLines + 1, "not formatted; run .ci/format"));
      }
    } catch (FormatterException e) {
      findings.add(
          new Tidy.Finding(
              file, 1, "cannot be formatted: " + e.getMessage().lines().findFirst().orElse("")));
    }
  }

  /** Returns the dotted name of an identifier or member selection, or "" for any other tree. */
  private static String dottedName(Tree tree) {
    if (tree instanceof IdentifierTree name) {
      return name.getName().toString();
    }
    if (!(tree instanceof MemberSelectTree select)) {
      return "";
    }
    return dottedName(select.getExpression()) + "." + select.getIdentifier();
  }

  private void checkColumns() {
    int lineNumber = 0;
    for (String line : (Iterable<String>) text.lines()::iterator) {
      lineNumber++;
      if (line.length() > COLUMNS_MAX && !line.startsWith("import ") && !line.contains("://")) {
        findings.add(
            new Tidy.Finding(
                file, lineNumber, line.length() + " columns; a line has at most " + COLUMNS_MAX));
      }
    }
  }

  private void report(Tree tree, String message) {
    findings.add(new Tidy.Finding(file, lineOf(tree), message));
  }

  private long lineOf(Tree tree) {
    return unit.getLineMap().getLineNumber(trees.getSourcePositions().getStartPosition(unit, tree));
  }

  private long lastLineOf(Tree tree) {
    return unit.getLineMap()
        .getLineNumber(trees.getSourcePositions().getEndPosition(unit, tree) - 1);
  }

  @Override
  public Void visitPackage(PackageTree tree, Boolean isExported) {
    return null;
  }

  @Override
  public Void visitImport(ImportTree tree, Boolean isExported) {
    String name = tree.getQualifiedIdentifier().toString();
    if (tree.isModule()) {
      report(tree, "imports a whole module");
    } else if (!isTest) {
      checkLayer(tree, name);
    }
    if (name.equals("java.lang.Thread.sleep")) {
      report(tree, "write Thread.sleep, so that the sleep check finds the call");
    }
    return null;
  }

  private void checkLayer(Tree tree, String name) {
    String violation = layer.findViolation(name);
    if (violation != null) {
      report(tree, violation);
    }
  }

  /** {@code isExported} is true if all enclosing types are visible outside their package. */
  @Override
  public Void visitClass(ClassTree tree, Boolean isExported) {
    Tree parent = getCurrentPath().getParentPath().getLeaf();
    boolean isMember = parent instanceof ClassTree || parent instanceof CompilationUnitTree;
    boolean visible = isMember && isExported && isVisible(tree.getModifiers(), parent);
    if (visible) {
      requireJavadoc(tree, "type " + tree.getSimpleName());
    }
    return super.visitClass(tree, visible);
  }

  private boolean isVisible(ModifiersTree modifiers, Tree parent) {
    Set<Modifier> flags = modifiers.getFlags();
    if (flags.contains(Modifier.PUBLIC) || flags.contains(Modifier.PROTECTED)) {
      return true;
    }
    boolean inInterface =
        parent.getKind() == Tree.Kind.INTERFACE || parent.getKind() == Tree.Kind.ANNOTATION_TYPE;
    return inInterface && !flags.contains(Modifier.PRIVATE);
  }

  private void requireJavadoc(Tree tree, String description) {
    if (!isTest && trees.getDocComment(getCurrentPath()) == null) {
      report(tree, "no Javadoc on " + description);
    }
  }

  /**
   * Delegating constructors are exempt from the length limit: a released record must keep its old
   * constructor, which takes two lines per component.
   */
  private static boolean onlyDelegates(MethodTree tree) {
    return tree.getBody() != null
        && tree.getBody().getStatements().size() == 1
        && tree.getBody().getStatements().getFirst().toString().startsWith("this(");
  }

  @Override
  public Void visitMethod(MethodTree tree, Boolean isExported) {
    long length = lastLineOf(tree) - lineOf(tree) + 1;
    if (length > METHOD_LINES_MAX && !onlyDelegates(tree)) {
      report(
          tree,
          tree.getName() + " has " + length + " lines; a method has at most " + METHOD_LINES_MAX);
    }
    ClassTree owner = (ClassTree) getCurrentPath().getParentPath().getLeaf();
    boolean overrides =
        tree.getModifiers().getAnnotations().stream()
            .anyMatch(annotation -> annotation.getAnnotationType().toString().equals("Override"));
    if (isExported
        && layer.requiresMethodJavadoc()
        && !overrides
        && isVisible(tree.getModifiers(), owner)
        && !isCompactConstructor(tree, owner)) {
      boolean isConstructor = tree.getReturnType() == null;
      requireJavadoc(
          tree,
          isConstructor ? "constructor of " + owner.getSimpleName() : "method " + tree.getName());
    }
    return super.visitMethod(tree, isExported);
  }

  /** A compact constructor needs no Javadoc, because the record's Javadoc states its contract. */
  private boolean isCompactConstructor(MethodTree tree, ClassTree owner) {
    if (owner.getKind() != Tree.Kind.RECORD || tree.getReturnType() != null) {
      return false;
    }
    DocSourcePositions positions = trees.getSourcePositions();
    int start = (int) positions.getStartPosition(unit, tree);
    int bodyStart = (int) positions.getStartPosition(unit, tree.getBody());
    return text.substring(start, bodyStart).stripTrailing().endsWith(" " + owner.getSimpleName());
  }

  @Override
  public Void visitSwitch(SwitchTree tree, Boolean isExported) {
    checkCases(tree.getCases());
    return super.visitSwitch(tree, isExported);
  }

  @Override
  public Void visitSwitchExpression(SwitchExpressionTree tree, Boolean isExported) {
    checkCases(tree.getCases());
    return super.visitSwitchExpression(tree, isExported);
  }

  private void checkCases(List<? extends CaseTree> cases) {
    List<? extends CaseLabelTree> labels =
        cases.stream().flatMap(caseTree -> caseTree.getLabels().stream()).toList();
    long patternCount = labels.stream().filter(PatternCaseLabelTree.class::isInstance).count();
    for (CaseLabelTree label : labels) {
      if (label instanceof DefaultCaseLabelTree
          && patternCount > 0
          && patternCount == labels.size() - 1) {
        report(
            label,
            "default hides a type that is added later; name the types, or write `case Object"
                + " other`");
      }
    }
  }

  @Override
  public Void visitMethodInvocation(MethodInvocationTree tree, Boolean isExported) {
    String name = dottedName(tree.getMethodSelect());
    checkSleep(tree, name.replaceFirst("^java\\.lang\\.", ""));
    return super.visitMethodInvocation(tree, isExported);
  }

  @Override
  public Void visitMemberReference(MemberReferenceTree tree, Boolean isExported) {
    String name = dottedName(tree.getQualifierExpression()) + "." + tree.getName();
    if (layer.pure && !isTest && IMPURE_CALLS.contains(name)) {
      report(tree, name + " in pure code: make it an argument");
    }
    checkSleep(tree, name);
    return super.visitMemberReference(tree, isExported);
  }

  private void checkSleep(Tree tree, String name) {
    if (!name.equals("Thread.sleep") && !name.matches("(.*\\bTimeUnit\\.)?[A-Z]+S\\.sleep")) {
      return;
    }
    int line = (int) lineOf(tree) - 2;
    while (line >= 0 && lines.get(line).strip().startsWith("//")) {
      if (lines.get(line).contains("// sleeps because ")) {
        return;
      }
      line--;
    }
    report(tree, "unexplained sleep; await a condition, or add above it: // sleeps because ...");
  }

  @Override
  public Void visitNewClass(NewClassTree tree, Boolean isExported) {
    if (layer.pure
        && !isTest
        && tree.getArguments().isEmpty()
        && RANDOM_TYPES.contains(tree.getIdentifier().toString())) {
      report(tree, "new " + tree.getIdentifier() + "() in pure code: make the seed an argument");
    }
    return super.visitNewClass(tree, isExported);
  }

  @Override
  public Void visitIdentifier(IdentifierTree tree, Boolean isExported) {
    if (layer == Layer.POLICY && !isTest && tree.getName().contentEquals("Thread")) {
      report(tree, "Thread in pure code");
    }
    return null;
  }

  @Override
  public Void visitMemberSelect(MemberSelectTree tree, Boolean isExported) {
    String name = dottedName(tree);
    boolean isOutermost = !(getCurrentPath().getParentPath().getLeaf() instanceof MemberSelectTree);
    if (!isTest && isOutermost && QUALIFIED_TYPE.matcher(name).matches()) {
      checkLayer(tree, name);
    }
    if (!isTest
        && layer.pure
        && IMPURE_CALLS.contains(name.replaceFirst("^java\\.([a-z]+\\.)+", ""))) {
      report(tree, name + " in pure code: make it an argument");
    }
    if (!isTest && layer == Layer.POLICY && PROCESS_STATE.contains(name)) {
      report(tree, name + " in pure code");
    }
    return super.visitMemberSelect(tree, isExported);
  }
}

/** A module, the packages that it may use, and whether it is pure (no clock or randomness). */
enum Layer {
  PROTOCOL(
      "protocol/",
      false,
      "java.|com.fasterxml.jackson.|dev.mosey.protocol.|dev.mosey.program.",
      ""),
  POLICY(
      "node/policy/",
      true,
      "java.|com.fasterxml.jackson.annotation.|"
          + "dev.mosey.protocol.|dev.mosey.program.|dev.mosey.policy.",
      "java.io.|java.net.|java.nio.file.|java.nio.channels."),
  SIM(
      "node/sim/",
      true,
      "",
      "org.apache.pekko.|dev.mosey.node.|dev.mosey.runtime.|dev.mosey.tools."),
  RUNTIME("node/runtime/", false, "", "dev.mosey.tools.|dev.mosey.sim."),
  TOOLS(
      "tools/",
      false,
      "",
      "org.apache.pekko.|org.rocksdb.|dev.mosey.policy.|dev.mosey.node.|"
          + "dev.mosey.runtime.|dev.mosey.sim."),
  OTHER("", false, "", "");

  private static final Pattern ROOT_PACKAGES =
      Pattern.compile("(java|javax|jdk|com|org|net|io|dev|info|scala)\\..*");

  private final String directory;
  final boolean pure;
  private final List<String> allowedPrefixes;
  private final List<String> bannedPrefixes;

  Layer(String directory, boolean pure, String allowedPrefixes, String bannedPrefixes) {
    this.directory = directory;
    this.pure = pure;
    this.allowedPrefixes =
        Stream.of(allowedPrefixes.split("\\|")).filter(prefix -> !prefix.isEmpty()).toList();
    this.bannedPrefixes =
        Stream.of(bannedPrefixes.split("\\|")).filter(prefix -> !prefix.isEmpty()).toList();
  }

  static Layer of(String file) {
    return Stream.of(values())
        .filter(layer -> file.startsWith(layer.directory))
        .findFirst()
        .orElseThrow();
  }

  /** True if other modules use this one as an API, so that its public methods need Javadoc. */
  boolean requiresMethodJavadoc() {
    return this == PROTOCOL || this == POLICY;
  }

  /** Returns an error message if this layer must not refer to the class, or null if it may. */
  String findViolation(String name) {
    if (!ROOT_PACKAGES.matcher(name).matches()) {
      return null;
    }
    boolean isForbidden =
        bannedPrefixes.stream().anyMatch(name::startsWith)
            || !allowedPrefixes.isEmpty() && allowedPrefixes.stream().noneMatch(name::startsWith);
    return isForbidden ? directory + " must not depend on " + name : null;
  }
}
