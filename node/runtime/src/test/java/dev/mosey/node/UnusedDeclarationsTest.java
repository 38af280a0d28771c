package dev.mosey.node;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import dev.mosey.node.boot.MosdMain;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.node.files.server.FileServer;
import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.store.NodeStore;
import dev.mosey.policy.tune.Tune;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.lang.classfile.Attributes;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassModel;
import java.lang.classfile.attribute.PermittedSubclassesAttribute;
import java.lang.classfile.attribute.RecordAttribute;
import java.lang.classfile.constantpool.MemberRefEntry;
import java.lang.classfile.constantpool.PoolEntry;
import java.lang.classfile.constantpool.StringEntry;
import java.lang.classfile.instruction.FieldInstruction;
import java.lang.classfile.instruction.InvokeInstruction;
import java.lang.reflect.AccessFlag;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Checks that production code reads every setting and tune, and constructs every message type.
 * Scans only the production class files, so uses in tests do not count.
 */
class UnusedDeclarationsTest {
  /** Message types from the first release that are no longer sent. */
  private static final Set<String> LEGACY_MESSAGES = Set.of("Orders$Order$PleaseMove");

  private static final List<ClassModel> CLASSES = new ArrayList<>();

  /** The fields and methods that other classes reference, as {@code dev/mosey/A.name}. */
  private static final Set<String> USED_MEMBERS = new HashSet<>();

  private static final Set<String> STRING_CONSTANTS = new HashSet<>();

  @BeforeAll
  static void readAllClasses() throws Exception {
    for (Class<?> type :
        List.of(
            MosdMain.class,
            NodeSettings.class,
            NodeStore.class,
            Keeper.class,
            FileServer.class,
            Tune.class,
            Json.class)) {
      Path location = codeLocation(type);
      if (Files.isDirectory(location)) {
        readAll(location);
      } else {
        try (FileSystem jar = FileSystems.newFileSystem(location, Map.of())) {
          readAll(jar.getPath("/"));
        }
      }
    }
    for (ClassModel classModel : CLASSES) {
      for (PoolEntry entry : classModel.constantPool()) {
        switch (entry) {
          case MemberRefEntry memberRef when !memberRef.owner().equals(classModel.thisClass()) ->
              USED_MEMBERS.add(
                  memberRef.owner().asInternalName() + "." + memberRef.name().stringValue());
          case StringEntry text -> STRING_CONSTANTS.add(text.stringValue());
          case Object other -> {}
        }
      }
    }
  }

  private static Path codeLocation(Class<?> type) throws URISyntaxException {
    URI location = type.getProtectionDomain().getCodeSource().getLocation().toURI();
    return Path.of(location);
  }

  private static void readAll(Path root) throws IOException {
    try (Stream<Path> files = Files.walk(root)) {
      for (Path file : (Iterable<Path>) files::iterator) {
        if (file.toString().endsWith(".class")) {
          CLASSES.add(ClassFile.of().parse(Files.readAllBytes(file)));
        }
      }
    }
  }

  private static String name(ClassModel classModel) {
    return classModel.thisClass().asInternalName();
  }

  private static String simpleName(String internalName) {
    return internalName.substring(internalName.lastIndexOf('/') + 1);
  }

  @Test
  void everyTuneIsRead() {
    String owner = Tune.class.getName().replace('.', '/');
    assertThat(
            Arrays.stream(Tune.values())
                .filter(tune -> !USED_MEMBERS.contains(owner + "." + tune.name())))
        .isEmpty();
  }

  /** Each key must appear in the code, and each component of a settings record must be used. */
  @Test
  void everySettingIsRead() {
    Config defaults = ConfigFactory.parseResources("reference.conf").resolve().getConfig("mosd");
    assertThat(
            defaults.entrySet().stream()
                .map(Map.Entry::getKey)
                .filter(key -> !STRING_CONSTANTS.contains(key.substring(key.lastIndexOf('.') + 1))))
        .isEmpty();
    Set<String> unread = new TreeSet<>();
    for (ClassModel classModel : CLASSES) {
      if (name(classModel).matches(".*Settings(\\$.*)?")) {
        classModel
            .findAttribute(Attributes.record())
            .map(RecordAttribute::components)
            .orElse(List.of())
            .forEach(component -> {
              String field = component.name().stringValue();
              if (!USED_MEMBERS.contains(name(classModel) + "." + field)
                  && !isUsedBy(classModel, field)) {
                unread.add(simpleName(name(classModel)) + "." + field);
              }
            });
      }
    }
    assertThat(unread).isEmpty();
  }

  /** True if a method of the record, other than a constructor or the accessor, uses the member. */
  private static boolean isUsedBy(ClassModel record, String member) {
    return record.methods().stream()
        .filter(method -> !List.of("<init>", member).contains(method.methodName().stringValue()))
        .flatMap(method -> method.code().stream())
        .flatMap(code -> code.elementList().stream())
        .anyMatch(element ->
            element instanceof FieldInstruction fieldAccess
                    && fieldAccess.name().equalsString(member)
                || element instanceof InvokeInstruction call
                    && call.owner().equals(record.thisClass())
                    && call.name().equalsString(member));
  }

  /** Covers commands, events, effects and messages: every record that implements a sealed type. */
  @Test
  void everySealedSubtypeIsConstructed() {
    Set<String> sealedSubtypes = new HashSet<>();
    for (ClassModel classModel : CLASSES) {
      classModel
          .findAttribute(Attributes.permittedSubclasses())
          .map(PermittedSubclassesAttribute::permittedSubclasses)
          .orElse(List.of())
          .forEach(subtype -> sealedSubtypes.add(subtype.asInternalName()));
    }
    Set<String> neverConstructed = new TreeSet<>();
    for (ClassModel classModel : CLASSES) {
      boolean isSealedSubtype =
          sealedSubtypes.contains(name(classModel)) && !classModel.flags().has(AccessFlag.ABSTRACT);
      boolean isRecord = classModel.findAttribute(Attributes.record()).isPresent();
      boolean isConstructed =
          USED_MEMBERS.contains(name(classModel) + ".<init>") || isUsedBy(classModel, "<init>");
      if (isSealedSubtype && isRecord && !isConstructed) {
        neverConstructed.add(simpleName(name(classModel)));
      }
    }
    neverConstructed.removeAll(LEGACY_MESSAGES);
    assertThat(neverConstructed).isEmpty();
  }
}
