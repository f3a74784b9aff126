<linker>
  <!-- The parts of Tomlyn that Wiber.Client may use; see Tomlyn.targets. The rest is removed unless these types need it. -->
  <assembly fullname="Wiber.Tomlyn">
    <type fullname="Tomlyn.Parsing.SyntaxParser" />
    <type fullname="Tomlyn.Parsing.TomlParser" />
    <type fullname="Tomlyn.Syntax.*" />
    <type fullname="Tomlyn.Text.TomlSourceSpan" />
    <type fullname="Tomlyn.Text.TomlTextPosition" />
    <type fullname="Tomlyn.TomlDateTime" />
    <type fullname="Tomlyn.TomlException" />
    <type fullname="Tomlyn.TomlSerializerOptions" />
  </assembly>
</linker>
