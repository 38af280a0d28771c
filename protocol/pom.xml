<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>dev.mosey</groupId>
    <artifactId>mosey</artifactId>
    <version>0.5.0</version>
    <relativePath>../pom.xml</relativePath>
  </parent>
  <artifactId>mosey-protocol</artifactId>
  <name>Mosey protocol</name>
  <description>Types shared between processes: IDs, messages, events, API records and the Java program API.</description>

  <properties>
    <test.parallel>true</test.parallel>
    <annotation.processing>full</annotation.processing>
  </properties>

  <dependencies>
    <dependency><groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-annotations</artifactId></dependency>
    <dependency><groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-databind</artifactId></dependency>
    <dependency><groupId>com.fasterxml.jackson.datatype</groupId><artifactId>jackson-datatype-jdk8</artifactId></dependency>
    <dependency><groupId>com.fasterxml.jackson.datatype</groupId><artifactId>jackson-datatype-jsr310</artifactId></dependency>
    <dependency><groupId>com.fasterxml.jackson.dataformat</groupId><artifactId>jackson-dataformat-cbor</artifactId></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <!-- Only .ci/compare-with-release runs this, after building the released jar. -->
        <groupId>com.github.siom79.japicmp</groupId>
        <artifactId>japicmp-maven-plugin</artifactId>
        <version>1.1.0</version>
        <configuration>
          <oldVersion><file><path>${release.jar}</path></file></oldVersion>
          <newVersion><file><path>${project.build.directory}/${project.build.finalName}.jar</path></file></newVersion>
          <parameter>
            <onlyModified>true</onlyModified>
            <!-- This package is internal. -->
            <excludes><exclude>dev.mosey.linux</exclude></excludes>
            <breakBuildOnBinaryIncompatibleModifications>true</breakBuildOnBinaryIncompatibleModifications>
            <breakBuildOnSourceIncompatibleModifications>true</breakBuildOnSourceIncompatibleModifications>
          </parameter>
        </configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-enforcer-plugin</artifactId>
        <executions>
          <execution>
            <id>layers</id>
            <phase>process-test-classes</phase>
            <goals><goal>enforce</goal></goals>
            <configuration>
              <rules>
                <bannedDependencies>
                  <message>The protocol sees the JDK and Jackson only.</message>
                  <excludes>
                    <exclude>*:*:*:jar:compile</exclude>
                    <exclude>*:*:*:jar:runtime</exclude>
                    <exclude>*:*:*:jar:provided</exclude>
                  </excludes>
                  <includes>
                    <include>com.fasterxml.jackson.core</include>
                    <include>com.fasterxml.jackson.datatype</include>
                    <include>com.fasterxml.jackson.dataformat</include>
                    <include>org.jspecify</include>
                    <include>io.soabase.record-builder</include>
                  </includes>
                </bannedDependencies>
              </rules>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
