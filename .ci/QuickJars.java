import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.classfile.Annotation;
import java.lang.classfile.ClassBuilder;
import java.lang.classfile.ClassElement;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassFileVersion;
import java.lang.classfile.ClassHierarchyResolver;
import java.lang.classfile.ClassModel;
import java.lang.classfile.ClassTransform;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.CodeElement;
import java.lang.classfile.attribute.RuntimeVisibleAnnotationsAttribute;
import java.lang.classfile.instruction.InvokeDynamicInstruction;
import java.lang.classfile.instruction.LocalVariable;
import java.lang.classfile.instruction.LocalVariableType;
import java.lang.constant.ClassDesc;
import java.lang.constant.ConstantDesc;
import java.lang.constant.ConstantDescs;
import java.lang.constant.DirectMethodHandleDesc;
import java.lang.constant.DynamicCallSiteDesc;
import java.lang.invoke.LambdaMetafactory;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.ConcurrentHashMap;
import java.util.jar.Attributes;
import java.util.jar.JarFile;
import java.util.jar.Manifest;
import java.util.regex.Pattern;
import java.util.zip.Deflater;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import java.util.zip.ZipOutputStream;

/**
 * Rewrites the jars in a directory to shorten JVM startup. The rewrite changes only constructs that
 * the JDK's ahead-of-time cache would skip, and data that is not needed at run time:
 *
 * <ul>
 *   <li>Serializable lambdas, which include all of Scala's, become plain lambdas. Startup creates
 *       over a thousand of them, each with its own class.
 *   <li>Java 5 class files are upgraded to Java 8.
 *   <li>Metadata for the Scala compiler and debuggers is removed to save memory.
 *   <li>Comments in the libraries' {@code reference.conf} and nonessential manifest attributes are
 *       removed, because Pekko parses all of these files.
 *   <li>Jar signatures are removed. They are no longer valid, and exclude the whole jar from the
 *       cache.
 * </ul>
 *
 * <p>Usage: {@code java .ci/QuickJars.java DIRECTORY}
 */
public final class QuickJars {
  private static final int JAVA_6 = 50;
  private static final int JAVA_8 = 52;
  private static final byte[] SERIALIZABLE_LAMBDA =
      "altMetafactory".getBytes(StandardCharsets.US_ASCII);

  private static final byte[] SCALA_SIGNATURE_PREFIX =
      "Lscala/reflect/Scala".getBytes(StandardCharsets.US_ASCII);
  private static final Pattern SCALA_SIGNATURE =
      Pattern.compile("Lscala/reflect/Scala(Long)?Signature;");

  /** The libraries' licences require a notice in modified jars. */
  private static final String NOTICE_PATH = "META-INF/CHANGED-FOR-MOSEY";

  private static final String NOTICE_TEXT =
      """
      This jar was rewritten for faster JVM startup. Lambdas are no longer serializable, and Java 5
      class files are upgraded to Java 8. Signatures, most of the manifest, comments in
      reference.conf, and class attributes used only by compilers and debuggers were removed.
      """;

  private static final Pattern JAR_SIGNATURE = Pattern.compile("META-INF/[^/]+\\.(SF|RSA|DSA|EC)");

  /** Manifest attributes that affect class loading or supply the version that Mosey reports. */
  private static final List<Attributes.Name> RETAINED_ATTRIBUTES =
      List.of(Attributes.Name.MULTI_RELEASE, Attributes.Name.IMPLEMENTATION_VERSION);

  private static final Pattern COMMENT = Pattern.compile("(?m)^[ \\t]*(#|//).*\\R");

  private static final DirectMethodHandleDesc PLAIN_LAMBDA =
      ConstantDescs.ofCallsiteBootstrap(
          ClassDesc.of(LambdaMetafactory.class.getName()),
          "metafactory",
          ConstantDescs.CD_CallSite,
          ConstantDescs.CD_MethodType,
          ConstantDescs.CD_MethodHandle,
          ConstantDescs.CD_MethodType);

  private final ClassFile classFile;

  private QuickJars(ClassLoader classLoader) {
    classFile =
        ClassFile.of(
            ClassFile.ConstantPoolSharingOption.NEW_POOL,
            ClassFile.ClassHierarchyResolverOption.of(
                ClassHierarchyResolver.ofResourceParsing(classLoader)
                    .orElse(ClassHierarchyResolver.defaultResolver())
                    .cached(ConcurrentHashMap::new)));
  }

  /** Rewrites all jars in the directory {@code args[0]}. */
  public static void main(String[] args) throws IOException {
    List<Path> jars = new ArrayList<>();
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(Path.of(args[0]), "*.jar")) {
      entries.forEach(jars::add);
    }
    List<URL> urls = new ArrayList<>();
    for (Path jar : jars) {
      urls.add(jar.toUri().toURL());
    }
    try (URLClassLoader classLoader = new URLClassLoader(urls.toArray(URL[]::new))) {
      QuickJars rewriter = new QuickJars(classLoader);
      jars.parallelStream().forEach(rewriter::rewriteOrFail);
    }
    for (Path jar : jars) {
      Files.move(temporaryPath(jar), jar, StandardCopyOption.REPLACE_EXISTING);
    }
  }

  /**
   * Returns the temporary path of the rewritten jar. The original stays in place until all jars are
   * done, because rewriting the other jars reads its classes.
   */
  private static Path temporaryPath(Path jar) {
    return jar.resolveSibling(jar.getFileName() + ".new");
  }

  private void rewriteOrFail(Path jar) {
    try {
      rewrite(jar);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void rewrite(Path jar) throws IOException {
    FileTime modifiedTime = Files.getLastModifiedTime(jar);
    Path temporaryJar = temporaryPath(jar);
    try (ZipFile in = new ZipFile(jar.toFile());
        ZipOutputStream out = new ZipOutputStream(Files.newOutputStream(temporaryJar))) {
      out.setLevel(Deflater.BEST_SPEED);
      for (ZipEntry entry : Collections.list(in.entries())) {
        if (!JAR_SIGNATURE.matcher(entry.getName()).matches()
            && !entry.getName().equals(NOTICE_PATH)) {
          ZipEntry copy = new ZipEntry(entry.getName());
          copy.setTimeLocal(entry.getTimeLocal());
          out.putNextEntry(copy);
          out.write(rewriteEntry(entry.getName(), in.getInputStream(entry).readAllBytes()));
        }
      }
      ZipEntry notice = new ZipEntry(NOTICE_PATH);
      notice.setTimeLocal(LocalDateTime.ofInstant(modifiedTime.toInstant(), ZoneOffset.UTC));
      out.putNextEntry(notice);
      out.write(NOTICE_TEXT.getBytes(StandardCharsets.UTF_8));
    }
    Files.setLastModifiedTime(temporaryJar, modifiedTime);
  }

  private byte[] rewriteEntry(String name, byte[] bytes) throws IOException {
    if (name.equals("reference.conf")) {
      String text = new String(bytes, StandardCharsets.UTF_8);
      // Keep the comments in Mosey's own file: setpe writes them next to the settings.
      boolean canStripComments = !text.contains("\"\"\"") && !text.contains("\nmosd {");
      return canStripComments
          ? COMMENT.matcher(text).replaceAll("").getBytes(StandardCharsets.UTF_8)
          : bytes;
    }
    if (name.equals(JarFile.MANIFEST_NAME)) {
      return stripManifest(bytes);
    }
    boolean isClass = name.endsWith(".class") && !name.endsWith("module-info.class");
    boolean needsRewrite =
        isClass
            && (isBeforeJava6(bytes)
                || contains(bytes, SERIALIZABLE_LAMBDA)
                || contains(bytes, SCALA_SIGNATURE_PREFIX));
    return needsRewrite ? rewriteClass(bytes) : bytes;
  }

  private static byte[] stripManifest(byte[] bytes) throws IOException {
    Attributes attributes = new Manifest(new ByteArrayInputStream(bytes)).getMainAttributes();
    Manifest strippedManifest = new Manifest();
    strippedManifest.getMainAttributes().put(Attributes.Name.MANIFEST_VERSION, "1.0");
    for (Attributes.Name name : RETAINED_ATTRIBUTES) {
      if (attributes.containsKey(name)) {
        strippedManifest.getMainAttributes().put(name, attributes.getValue(name));
      }
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    strippedManifest.write(out);
    return out.toByteArray();
  }

  private byte[] rewriteClass(byte[] bytes) {
    ClassTransform simplification =
        ClassTransform.transformingMethodBodies(QuickJars::simplifyCode)
            .andThen(QuickJars::stripScalaSignature);
    ClassTransform versionUpgrade =
        (builder, element) ->
            builder.with(isVersion(element) ? ClassFileVersion.of(JAVA_8, 0) : element);
    try {
      ClassModel model = classFile.parse(bytes);
      return classFile.transformClass(
          model, isBeforeJava6(bytes) ? simplification.andThen(versionUpgrade) : simplification);
    } catch (IllegalArgumentException e) {
      return bytes; // The unmodified class still works; it only loads more slowly.
    }
  }

  /**
   * Drops Scala signature annotations, which use memory although only the Scala compiler reads
   * them.
   */
  private static void stripScalaSignature(ClassBuilder builder, ClassElement element) {
    if (element instanceof RuntimeVisibleAnnotationsAttribute attribute) {
      List<Annotation> otherAnnotations =
          attribute.annotations().stream()
              .filter(
                  annotation ->
                      !SCALA_SIGNATURE.matcher(annotation.className().stringValue()).matches())
              .toList();
      if (!otherAnnotations.isEmpty()) {
        builder.with(RuntimeVisibleAnnotationsAttribute.of(otherAnnotations));
      }
    } else {
      builder.with(element);
    }
  }

  private static void simplifyCode(CodeBuilder builder, CodeElement element) {
    if (element instanceof InvokeDynamicInstruction call
        && call.bootstrapMethod().methodName().equals("altMetafactory")
        && isOnlySerializable(call.bootstrapArgs())) {
      ConstantDesc[] arguments = call.bootstrapArgs().subList(0, 3).toArray(ConstantDesc[]::new);
      String name = call.name().stringValue();
      builder.invokedynamic(
          DynamicCallSiteDesc.of(PLAIN_LAMBDA, name, call.typeSymbol(), arguments));
    } else if (!(element instanceof LocalVariable || element instanceof LocalVariableType)) {
      builder.with(element);
    }
  }

  /**
   * True if the lambda is serializable and needs no other feature of {@code altMetafactory}.
   * Ignores the bridge method with exact types that Scala adds, which only reflection could find.
   */
  private static boolean isOnlySerializable(List<ConstantDesc> arguments) {
    int flags = (Integer) arguments.get(3);
    return flags == LambdaMetafactory.FLAG_SERIALIZABLE
        || flags == (LambdaMetafactory.FLAG_SERIALIZABLE | LambdaMetafactory.FLAG_BRIDGES)
            && arguments.get(4).equals(1)
            && arguments.get(5).equals(arguments.get(2));
  }

  private static boolean isVersion(ClassElement element) {
    return element instanceof ClassFileVersion;
  }

  private static boolean isBeforeJava6(byte[] bytes) {
    return ((bytes[6] & 0xff) << 8 | bytes[7] & 0xff) < JAVA_6;
  }

  private static boolean contains(byte[] bytes, byte[] pattern) {
    for (int start = 0; start <= bytes.length - pattern.length; start++) {
      int matchLength = 0;
      while (matchLength < pattern.length && bytes[start + matchLength] == pattern[matchLength]) {
        matchLength++;
      }
      if (matchLength == pattern.length) {
        return true;
      }
    }
    return false;
  }
}
