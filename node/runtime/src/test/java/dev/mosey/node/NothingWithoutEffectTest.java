package dev.mosey.node;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import dev.mosey.node.boot.MosdMain;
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
class NothingWithoutEffectTest {
  /** Message types from the first release that are no longer sent. */
  private static final Set<String> FORMS_OF_OLD = Set.of("Orders$Order$PleaseMove");

  private static final List<ClassModel> CLASSES = new ArrayList<>();

  /** The fields and methods that other classes reference, as {@code dev/mosey/A.name}. */
  private static final Set<String> USED = new HashSet<>();

  private static final Set<String> TEXTS = new HashSet<>();

  @BeforeAll
  static void readAllClasses() throws Exception {
    for (Class<?> one : List.of(MosdMain.class, Tune.class, Json.class)) {
      Path place = placeOf(one);
      if (Files.isDirectory(place)) {
        readAll(place);
      } else {
        try (FileSystem jar = FileSystems.newFileSystem(place, Map.of())) {
          readAll(jar.getPath("/"));
        }
      }
    }
    for (ClassModel each : CLASSES) {
      for (PoolEntry entry : each.constantPool()) {
        switch (entry) {
          case MemberRefEntry used when !used.owner().equals(each.thisClass()) ->
              USED.add(used.owner().asInternalName() + "." + used.name().stringValue());
          case StringEntry text -> TEXTS.add(text.stringValue());
          case Object other -> {}
        }
      }
    }
  }

  private static Path placeOf(Class<?> one) throws URISyntaxException {
    URI place = one.getProtectionDomain().getCodeSource().getLocation().toURI();
    return Path.of(place);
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

  private static String name(ClassModel each) {
    return each.thisClass().asInternalName();
  }

  private static String simple(String internalName) {
    return internalName.substring(internalName.lastIndexOf('/') + 1);
  }

  @Test
  void everyTuneIsRead() {
    String owner = Tune.class.getName().replace('.', '/');
    assertThat(
            Arrays.stream(Tune.values()).filter(tune -> !USED.contains(owner + "." + tune.name())))
        .isEmpty();
  }

  /** Each key must appear in the code, and each component of a settings record must be used. */
  @Test
  void everySettingIsRead() {
    Config own = ConfigFactory.parseResources("reference.conf").resolve().getConfig("mosd");
    assertThat(
            own.entrySet().stream()
                .map(Map.Entry::getKey)
                .filter(key -> !TEXTS.contains(key.substring(key.lastIndexOf('.') + 1))))
        .isEmpty();
    Set<String> unread = new TreeSet<>();
    for (ClassModel each : CLASSES) {
      if (name(each).matches(".*Settings(\\$.*)?")) {
        each.findAttribute(Attributes.record())
            .map(RecordAttribute::components)
            .orElse(List.of())
            .forEach(
                component -> {
                  String field = component.name().stringValue();
                  if (!USED.contains(name(each) + "." + field) && !isUsedBy(each, field)) {
                    unread.add(simple(name(each)) + "." + field);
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
        .anyMatch(
            element ->
                element instanceof FieldInstruction read && read.name().equalsString(member)
                    || element instanceof InvokeInstruction call
                        && call.owner().equals(record.thisClass())
                        && call.name().equalsString(member));
  }

  /** Covers commands, events, effects and messages: every record that implements a sealed type. */
  @Test
  void everythingThatIsUnderstoodIsSaid() {
    Set<String> kinds = new HashSet<>();
    for (ClassModel each : CLASSES) {
      each.findAttribute(Attributes.permittedSubclasses())
          .map(PermittedSubclassesAttribute::permittedSubclasses)
          .orElse(List.of())
          .forEach(kind -> kinds.add(kind.asInternalName()));
    }
    Set<String> unsaid = new TreeSet<>();
    for (ClassModel each : CLASSES) {
      boolean one = kinds.contains(name(each)) && !each.flags().has(AccessFlag.ABSTRACT);
      boolean record = each.findAttribute(Attributes.record()).isPresent();
      boolean said = USED.contains(name(each) + ".<init>") || isUsedBy(each, "<init>");
      if (one && record && !said) {
        unsaid.add(simple(name(each)));
      }
    }
    unsaid.removeAll(FORMS_OF_OLD);
    assertThat(unsaid).isEmpty();
  }
}
