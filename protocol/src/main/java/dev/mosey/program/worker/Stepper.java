package dev.mosey.program.worker;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import com.fasterxml.jackson.datatype.jsr310.JavaTimeModule;
import dev.mosey.program.Context;
import dev.mosey.program.Program;
import dev.mosey.program.Step;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.OptionalInt;

/**
 * Loads one program, holds its state and runs it step by step. An image in format {@value #FORMAT}
 * consists of the format name, the class name and the state as CBOR. Not thread-safe.
 *
 * @param <S> the type of the program's state
 */
public final class Stepper<S> implements AutoCloseable {
  /** The name and version of the image format. */
  public static final String FORMAT = "java/1";

  /** The CBOR encoding of an empty object. */
  private static final byte[] EMPTY_OBJECT = {(byte) 0xA0};

  private final URLClassLoader loader;
  private final Program<S> program;
  private final String className;
  private ObjectMapper mapper;
  private final Context context;
  private S state;

  private Stepper(URLClassLoader loader, Program<S> program, Context context) {
    this.loader = loader;
    this.program = program;
    this.className = program.getClass().getName();
    this.context = context;
  }

  /**
   * Loads the program.
   *
   * @throws ProgramException with status 126 when the jar has no such program
   */
  public static Stepper<?> load(Path jar, String className, Context context)
      throws ProgramException {
    URLClassLoader loader;
    try {
      loader = new URLClassLoader(new URL[] {jar.toUri().toURL()}, Program.class.getClassLoader());
    } catch (IOException e) {
      throw new ProgramException(126, "cannot read the jar: " + e.getMessage());
    }
    try {
      Program<?> program = instantiate(loader, className);
      return new Stepper<>(loader, program, context);
    } catch (ProgramException e) {
      closeQuietly(loader);
      throw e;
    }
  }

  /** Creates the mapper lazily, because most programs finish before their first checkpoint. */
  private ObjectMapper lazyMapper() {
    if (mapper == null) {
      mapper = createMapper();
    }
    return mapper;
  }

  boolean hasClassName(String name) {
    return className.equals(name);
  }

  /** Warms up the state's serializers, to shorten the first {@link #resume} and {@link #pack}. */
  void warmUp() {
    try {
      S empty = lazyMapper().readValue(new ByteArrayInputStream(EMPTY_OBJECT), program.stateType());
      lazyMapper().writeValueAsBytes(empty);
    } catch (IOException | RuntimeException ignored) {
      // The state type may reject an empty object; the warm-up has still had its effect.
    }
  }

  /** Creates the mapper that reads and writes states. */
  static ObjectMapper createMapper() {
    return new ObjectMapper(new StateFactory())
        .registerModules(new Jdk8Module(), new JavaTimeModule(), new StateModule());
  }

  private static Program<?> instantiate(ClassLoader loader, String className)
      throws ProgramException {
    try {
      Object instance =
          Class.forName(className, true, loader).getDeclaredConstructor().newInstance();
      if (instance instanceof Program<?> program) {
        return program;
      }
      throw new ProgramException(
          126, "class " + className + " does not implement " + Program.class.getName());
    } catch (ClassNotFoundException e) {
      throw new ProgramException(126, "class " + className + " is not in the jar");
    } catch (NoSuchMethodException | IllegalAccessException | InstantiationException e) {
      throw new ProgramException(
          126, "class " + className + " must be public and have a public no-argument constructor");
    } catch (ReflectiveOperationException | LinkageError e) {
      throw new ProgramException(126, "cannot load class " + className + ": " + describe(e));
    }
  }

  /**
   * Starts the program from the beginning.
   *
   * @throws Exception if the program throws
   */
  public void start(List<String> arguments) throws Exception {
    state = program.start(arguments, context);
    if (state == null) {
      throw new ProgramException(1, className + ".start returned null instead of a state");
    }
  }

  /**
   * Restores the state from an image. May close the stream.
   *
   * @throws ProgramException with status 126 if the image belongs to another program or cannot be
   *     read
   */
  public void resume(InputStream image) throws ProgramException {
    try {
      DataInputStream in = new DataInputStream(image);
      String format = in.readUTF();
      String imageClassName = in.readUTF();
      if (!format.equals(FORMAT) || !imageClassName.equals(className)) {
        throw new ProgramException(
            126,
            "the checkpoint has format "
                + format
                + " and class "
                + imageClassName
                + "; expected format "
                + FORMAT
                + " and class "
                + className);
      }
      // Release the old state first, because both may not fit in memory.
      state = null;
      state = lazyMapper().readValue(image, program.stateType());
    } catch (IOException e) {
      throw new ProgramException(
          126, "cannot restore the state of " + className + ": " + describe(e));
    }
  }

  /**
   * Runs one step.
   *
   * @return the exit status if the program has finished, otherwise empty
   * @throws Exception if the program throws
   */
  public OptionalInt step() throws Exception {
    return switch (program.step(state, context)) {
      case Step.Next<S> next -> {
        state = next.state();
        yield OptionalInt.empty();
      }
      case Step.Done<S> done -> OptionalInt.of(done.status());
      case null ->
          throw new ProgramException(1, className + ".step returned null instead of a Step");
    };
  }

  /**
   * Writes a checkpoint image, leaving the stream open and the state unchanged.
   *
   * @throws ProgramException if the state cannot be serialized
   * @throws IOException if the stream fails
   */
  public void pack(OutputStream image) throws ProgramException, IOException {
    DataOutputStream out = new DataOutputStream(image);
    out.writeUTF(FORMAT);
    out.writeUTF(className);
    try {
      lazyMapper()
          .writer()
          .without(JsonGenerator.Feature.AUTO_CLOSE_TARGET)
          .writeValue((OutputStream) out, state);
    } catch (JsonProcessingException e) {
      throw new ProgramException(
          1, "cannot serialize the state " + state.getClass().getName() + ": " + describe(e));
    }
    out.flush();
  }

  /** Formats the stack trace of a program's exception, without Mosey's own frames. */
  public static String trace(Throwable error) {
    String workerPackage = Stepper.class.getPackageName();
    for (Throwable cause = error; cause != null; cause = cause.getCause()) {
      StackTraceElement[] frames = cause.getStackTrace();
      int frameCount = 0;
      while (frameCount < frames.length
          && !frames[frameCount].getClassName().startsWith(workerPackage)) {
        frameCount++;
      }
      cause.setStackTrace(Arrays.copyOf(frames, frameCount));
    }
    StringWriter text = new StringWriter();
    error.printStackTrace(new PrintWriter(text));
    return text.toString();
  }

  /** Describes a failure in one line, without Jackson's source location. */
  private static String describe(Throwable failure) {
    String jacksonMessage =
        failure instanceof JsonProcessingException json ? json.getOriginalMessage() : null;
    String text = jacksonMessage != null ? jacksonMessage : String.valueOf(failure.getMessage());
    String path =
        failure instanceof JsonMappingException mapping && !mapping.getPath().isEmpty()
            ? " (at " + mapping.getPathReference() + ")"
            : "";
    String prefix =
        failure instanceof JsonProcessingException ? "" : failure.getClass().getSimpleName() + ": ";
    return (prefix + text + path).replaceAll("\\s*\\R\\s*", " ");
  }

  @Override
  public void close() {
    closeQuietly(loader);
  }

  private static void closeQuietly(URLClassLoader loader) {
    try {
      loader.close();
    } catch (IOException ignored) {
      // Only the jar file is open, and the kernel closes it when the process exits.
    }
  }
}
