package dev.mosey.docs;

import dev.mosey.node.boot.CheckConfMain;
import dev.mosey.node.boot.MosdOptions;
import dev.mosey.protocol.option.Command;
import dev.mosey.sim.Mosim;
import dev.mosey.tools.Tools;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Generates {@code man/man1/TOOL.1}, {@code completions/bash/TOOL}, {@code completions/zsh/_TOOL}
 * and {@code completions/fish/TOOL.fish} for every command.
 */
public final class GenerateDocs {
  private GenerateDocs() {}

  /** Takes the output directory as its only argument. */
  public static void main(String[] arguments) throws IOException {
    if (arguments.length != 1) {
      System.err.println("usage: GenerateDocs DIRECTORY");
      System.exit(2);
    }
    write(Path.of(arguments[0]));
  }

  /** Writes all manual pages and completion scripts under the directory. */
  static void write(Path directory) throws IOException {
    for (Command<?> program : programs()) {
      write(directory, program);
    }
    // man searches next to each PATH entry, so these pages never hide those of a real Slurm.
    for (Command<?> program : slurmPrograms()) {
      writeFile(
          directory.resolve("slurm/man/man1/" + program.name() + ".1"), ManualPage.of(program));
    }
  }

  /** Returns the Slurm-compatible commands in {@code share/slurm/bin}. */
  static List<Command<?>> slurmPrograms() {
    List<Command<?>> programs = new ArrayList<>();
    for (String name :
        List.of(
            "sbatch",
            "srun",
            "salloc",
            "squeue",
            "scancel",
            "sacct",
            "scontrol",
            "sinfo",
            "sshare",
            "sacctmgr",
            "seff")) {
      programs.add(Tools.find(name));
    }
    return programs;
  }

  /** Returns all of Mosey's own commands. */
  public static List<Command<?>> programs() {
    List<Command<?>> programs = new ArrayList<>();
    programs.add(MosdOptions.command());
    programs.add(Mosim.command());
    programs.add(CheckConfMain.command());
    Tools.names().forEach(name -> programs.add(Tools.find(name)));
    return programs;
  }

  private static void write(Path directory, Command<?> tool) throws IOException {
    String name = tool.name();
    writeFile(directory.resolve("man/man1/" + name + ".1"), ManualPage.of(tool));
    Completions completions = new Completions(tool);
    for (String commandName : tool.names()) {
      if (!commandName.equals(name)) {
        writeFile(directory.resolve("man/man1/" + commandName + ".1"), ".so man1/" + name + ".1\n");
      }
      writeFile(directory.resolve("completions/bash/" + commandName), completions.bash());
    }
    writeFile(directory.resolve("completions/zsh/_" + name), completions.zsh());
    writeFile(directory.resolve("completions/fish/" + name + ".fish"), completions.fish());
    for (String alias : tool.aliases()) {
      writeFile(directory.resolve("completions/zsh/_" + alias), completions.zshAlias(alias));
      writeFile(
          directory.resolve("completions/fish/" + alias + ".fish"), completions.fishAlias(alias));
    }
  }

  private static void writeFile(Path file, String text) throws IOException {
    Files.createDirectories(file.getParent());
    Files.writeString(file, text);
  }
}
