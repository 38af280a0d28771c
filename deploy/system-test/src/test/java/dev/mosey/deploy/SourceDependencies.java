package dev.mosey.deploy;

import com.sun.source.tree.CompilationUnitTree;
import com.sun.source.tree.MemberSelectTree;
import com.sun.source.util.JavacTask;
import com.sun.source.util.TreeScanner;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.tools.JavaCompiler;
import javax.tools.StandardJavaFileManager;
import javax.tools.ToolProvider;

/**
 * Finds the project's classes that source files import or name in full, for {@link
 * ArchitectureTest}. Class files lack some of these, because javac inlines constants.
 */
final class SourceDependencies {
  private static final Pattern CLASS_NAME =
      Pattern.compile("(?<package>dev\\.mosey(\\.[a-z]\\w*)*)\\.([A-Z]\\w*|\\*)");

  /** A package's use of another package, with the file and class that cause it. */
  record Use(String origin, String target, String description) {}

  private SourceDependencies() {}

  /** Lists the Java files of all modules, without their tests. */
  static List<Path> listMainSources(Path root) {
    List<Path> files = new ArrayList<>();
    for (String top : List.of("protocol", "node", "tools", "deploy")) {
      addMainSources(root.resolve(top).toFile(), files);
    }
    return files;
  }

  private static void addMainSources(File file, List<Path> files) {
    if (file.isDirectory() && !file.getName().equals("target")) {
      Stream.of(file.listFiles()).forEach(child -> addMainSources(child, files));
    } else if (file.getPath().matches(".*/src/main/java/.*\\.java")) {
      files.add(file.toPath());
    }
  }

  static List<Use> find(List<Path> files) {
    JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
    List<Use> uses = new ArrayList<>();
    try (StandardJavaFileManager manager =
        compiler.getStandardFileManager(null, null, StandardCharsets.UTF_8)) {
      JavacTask task =
          (JavacTask)
              compiler.getTask(
                  null, manager, null, null, null, manager.getJavaFileObjectsFromPaths(files));
      task.parse().forEach(file -> collect(file, uses));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return uses;
  }

  private static void collect(CompilationUnitTree file, List<Use> uses) {
    String origin = file.getPackageName().toString();
    Path fileName = Path.of(file.getSourceFile().toUri()).getFileName();
    new TreeScanner<Void, Void>() {
      @Override
      public Void visitMemberSelect(MemberSelectTree tree, Void unused) {
        if (tree.getExpression() instanceof MemberSelectTree) {
          Matcher name = CLASS_NAME.matcher(tree.toString());
          if (name.matches() && !name.group("package").equals(origin)) {
            uses.add(new Use(origin, name.group("package"), fileName + " uses " + name.group()));
          }
        }
        return super.visitMemberSelect(tree, null);
      }
    }.scan(file, null);
  }
}
